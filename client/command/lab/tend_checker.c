/* tend_checker - checks all free machines in rounds, and reports the changes. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "client/cli/machine_list.h"
#include "client/cli/reread_token.h"
#include "client/command/lab/tend_parts.h"
#include "fly/v1/tending.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/care_wire.h"

enum { REPORT_MAX = 256 };

struct checker {
    struct tend *tend;
    size_t unchecked; /* in the last round */
    struct machine_list list;
    /* Of the round, with an element for each machine that it covers. */
    const Fly__V1__Machine **machines;
    struct probe *probes;
    size_t count;
};

static bool goes_on(void *user)
{
    return !tend_stops(user, 0);
}

static struct probe probe_of(const Fly__V1__Machine *machine)
{
    struct probe probe = {.vm = FLY__V1__VM__INIT};

    probe.vm.machine = machine->name;
    probe.vm.machine_address = machine->address;
    probe.vm.machine_labels = machine->labels;
    probe.vm.region = machine->region;
    return probe;
}

static void check_all(struct checker *c)
{
    c->machines = calloc(c->list.count + 1, sizeof(const Fly__V1__Machine *));
    c->probes = calloc(c->list.count + 1, sizeof *c->probes);
    c->count = 0;
    FLY_CHECK(c->machines != NULL && c->probes != NULL);
    for (size_t i = 0; i < c->list.count; i++) {
        if (c->list.machines[i]->check_stamp != 0) {
            c->machines[c->count] = c->list.machines[i];
            c->probes[c->count++] = probe_of(c->list.machines[i]);
        }
    }
    probes_run(&c->tend->check, c->probes, c->count, goes_on, c->tend);
}

static void tell_of_round(struct checker *c)
{
    const struct command *command = &c->tend->command;
    struct tend_shared *shared = c->tend->shared;
    const struct probe *example[TEND_RESULTS] = {NULL};
    size_t results[TEND_RESULTS] = {0};

    for (size_t i = c->count; i-- > 0;) {
        results[c->probes[i].result]++;
        example[c->probes[i].result] = &c->probes[i];
    }
    const size_t failing = tend_all_fail(results, c->list.count) ? results[TEND_FAILED] : 0;
    if (atomic_exchange(&shared->failing_checks, (uint32_t)failing) == 0 && failing > 0) {
        command_say(command,
                    "warning: all checks fail, which closes every free machine: is the fault in "
                    "this computer's network, or in --check?");
    }
    atomic_store(&shared->is_busy, c->count == 0);
    if (c->count > 0) {
        atomic_store(&shared->unrunnable_checks, (uint32_t)results[TEND_UNRUNNABLE]);
    }
    const size_t unchecked = results[TEND_UNCHECKED] + results[TEND_UNRUNNABLE];
    const struct probe *first =
        example[results[TEND_UNRUNNABLE] > 0 ? TEND_UNRUNNABLE : TEND_UNCHECKED];
    if (unchecked > c->unchecked && first != NULL) {
        command_say(command, "warning: cannot check %s: %s (%zu unchecked in all)",
                    first->vm.machine, first->output, unchecked);
    }
    c->unchecked = unchecked;
}

/* The next round repeats a result that has not arrived. */
static void send_results(struct checker *c, Fly__V1__CheckResult **results, size_t count)
{
    Fly__V1__ReportChecksRequest request = FLY__V1__REPORT_CHECKS_REQUEST__INIT;
    struct command *command = &c->tend->command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.results = results;
    request.n_results = count;
    for (size_t i = 0; i < count; i++) {
        tend_log(c->tend, results[i]->passed ? "up" : "down", results[i]->machine,
                 results[i]->output);
    }
    if (session_call_again(&command->session, &rpc_tending_report, &request.base,
                           command->timeout_ms, &reply, &failure) != FLY_OK) {
        command_say(command, "warning: cannot report these checks: %s", failure.message);
    } else if (((const Fly__V1__ReportChecksReply *)reply.message)->unreachable > 0) {
        command_say(command, "warning: cannot report all these checks: a peer does not answer");
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
}

static void report(struct checker *c)
{
    Fly__V1__CheckResult results[REPORT_MAX];
    Fly__V1__CheckResult *pointers[REPORT_MAX];
    size_t count = 0;

    session_limit(&c->tend->command.session, 0, 0);
    for (size_t i = 0; i < c->count; i++) {
        if (tend_reports(care_is_down(c->machines[i]->care), c->probes[i].result)) {
            Fly__V1__CheckResult *result = pointers[count] = &results[count];
            fly__v1__check_result__init(result);
            result->machine = c->machines[i]->name;
            result->stamp = c->machines[i]->check_stamp;
            result->passed = c->probes[i].result == TEND_PASSED;
            result->output = result->passed ? result->output : c->probes[i].note;
            count++;
            if (!result->passed) {
                tend_log_check(c->tend, &c->probes[i]);
            }
        }
        if (count == REPORT_MAX || (count > 0 && i + 1 == c->count)) {
            send_results(c, pointers, count);
            count = 0;
        }
    }
}

static void run_round(void *user)
{
    struct checker *c = user;
    struct command *command = &c->tend->command;

    (void)command_reread_token(command);
    session_limit(&command->session, 0, 0);
    c->list = (struct machine_list){0};
    memcpy(c->list.where, c->tend->where, sizeof c->list.where);
    if (tend_find_edge(c->tend) && machine_list_fetch(command, "", "", 0, &c->list) == EXIT_DONE) {
        check_all(c);
        if (goes_on(c->tend)) {
            tell_of_round(c);
            report(c);
        }
        free((void *)c->machines);
        free(c->probes);
    }
    machine_list_fini(&c->list);
}

void tend_checker_run(struct tend *tend, int socket)
{
    struct checker c = {.tend = tend};

    tend_repeat(tend, socket, run_round, &c);
}
