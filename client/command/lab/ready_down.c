#include "client/command/lab/ready_down.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/lib/output/shape_care.h"
#include "fly/v1/tending.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { LOOK_MS = 200, REPORT_MAX = 256 };

/* Those that were down at the start, ordered by name. */
struct downs {
    const Fly__V1__Machine **machines;
    size_t count;
};

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(const Fly__V1__Machine *const *)a)->name,
                  (*(const Fly__V1__Machine *const *)b)->name);
}

/* A machine that has failed a check since is down for a new reason, and stays so. */
static bool is_still_down(const struct downs *downs, const Fly__V1__Machine *m)
{
    const Fly__V1__Machine *const *was =
        care_is_down(m->care) ? bsearch(&m, downs->machines, downs->count,
                                        sizeof(const Fly__V1__Machine *), compare_names)
                              : NULL;

    return was != NULL && (*was)->care->since_ms == m->care->since_ms;
}

/* Counts the machines that are still down. One without a stamp has a peer that does not answer. */
static int report(struct command *command, const struct downs *downs,
                  const struct machine_list *list, size_t *left)
{
    Fly__V1__ReportChecksRequest request = FLY__V1__REPORT_CHECKS_REQUEST__INIT;
    Fly__V1__CheckResult results[REPORT_MAX];
    Fly__V1__CheckResult *pointers[REPORT_MAX];
    int code = EXIT_DONE;

    *left = 0;
    request.results = pointers;
    for (size_t i = 0; i < list->count && code == EXIT_DONE; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        const bool is_down = is_still_down(downs, m);
        *left += is_down;
        if (is_down && m->check_stamp != 0) {
            Fly__V1__CheckResult *result = &results[request.n_results];
            fly__v1__check_result__init(result);
            result->machine = m->name;
            result->stamp = m->check_stamp;
            result->passed = true;
            pointers[request.n_results++] = result;
        }
        if (request.n_results == REPORT_MAX || (request.n_results > 0 && i + 1 == list->count)) {
            struct rpc_reply reply = {0};
            (void)command_call(command, &rpc_tending_report, &request.base, true, &reply, &code);
            rpc_reply_fini(&reply);
            request.n_results = 0;
        }
    }
    return code;
}

/* An owner does not confirm a report, so only a later list shows its effect. */
static int open_all(struct command *command, const struct downs *downs,
                    const struct machine_list *first)
{
    const int64_t until_ms = fly_clock_boot_ms() + command->timeout_ms;
    size_t left = 0;
    int code = report(command, downs, first, &left);

    while (code == EXIT_DONE && left > 0) {
        struct machine_list list = {0};
        if (fly_clock_boot_ms() >= until_ms) {
            command_say(
                command,
                "%zu of %zu machines are still down: repeat the command when all peers answer",
                left, downs->count);
            return EXIT_TRY_AGAIN;
        }
        (void)session_pause(LOOK_MS); /* after a signal, the call reports it */
        code = machine_list_fetch(command, "", "", 0, &list);
        code = code == EXIT_DONE ? report(command, downs, &list, &left) : code;
        machine_list_fini(&list);
    }
    return code;
}

static void put_result(const struct command *command, const struct downs *downs)
{
    Fly__V1__DeclareReadyReply each = FLY__V1__DECLARE_READY_REPLY__INIT;
    json_t *all = json_array();

    each.changed = true;
    for (size_t i = 0; i < downs->count; i++) {
        each.machine = downs->machines[i]->name;
        if (command->json) {
            (void)json_array_append_new(all, shape_machine_ready(&each.base));
        } else {
            command_put_line("up", each.machine);
        }
    }
    if (command->json) {
        command_put_json(json_incref(all));
    } else if (downs->count == 0) {
        (void)puts("no machine is down");
    }
    json_decref(all);
}

int ready_down_run(struct command *command)
{
    struct machine_list list = {0};
    int code = machine_list_fetch(command, "", "", 0, &list);
    struct downs downs = {.machines = calloc(list.count + 1, sizeof(const Fly__V1__Machine *))};

    FLY_CHECK(downs.machines != NULL);
    for (size_t i = 0; i < list.count; i++) {
        if (care_is_down(list.machines[i]->care)) {
            downs.machines[downs.count++] = list.machines[i];
        }
    }
    qsort((void *)downs.machines, downs.count, sizeof(const Fly__V1__Machine *), compare_names);
    code = code == EXIT_DONE ? open_all(command, &downs, &list) : code;
    if (code == EXIT_DONE) {
        put_result(command, &downs);
        code = machine_list_end(command, &list);
    }
    free((void *)downs.machines);
    machine_list_fini(&list);
    return code;
}
