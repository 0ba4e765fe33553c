/* flyrpc quota - how many VMs, cores and memory a person may have and has, and for how long. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/shape_quota.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

enum { KEY_VMS = 1, KEY_CORES, KEY_MEMORY, KEY_TTL, CELL_SIZE = 80 };

/* --- list --- */

static void cell(uint64_t used, uint64_t max, bool bytes, char out[static CELL_SIZE])
{
    char texts[2][FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(texts[i], sizeof texts[i], "%llu", (unsigned long long)(i ? max : used));
        if (bytes) {
            fly_size_format(i ? max : used, texts[i]);
        }
    }
    (void)snprintf(out, CELL_SIZE, "%s/%s", texts[0], max != 0 ? texts[1] : "any");
}

static void add(struct table *table, json_t *array, const Fly__V1__Quota *q)
{
    char cells[3][CELL_SIZE];
    char ttl[FLY_TIME_TEXT_SIZE] = "any";

    if (q->max == NULL || q->used == NULL) {
        return;
    }
    cell(q->used->vms, q->max->vms, false, cells[0]);
    cell(q->used->cores, q->max->cores, false, cells[1]);
    cell(q->used->memory_bytes, q->max->memory_bytes, true, cells[2]);
    if (q->max_ttl_s != 0) {
        fly_duration_format(q->max_ttl_s, ttl);
    }
    FLY_CHECK(
        table_add(table, (const char *const[]){q->subject, cells[0], cells[1], cells[2], ttl}));
    json_t *object = shape_quota(q);
    FLY_CHECK(object != NULL && json_array_append_new(array, object) == 0);
}

static int by_subject(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__Quota *const *)a)->subject, (*(Fly__V1__Quota *const *)b)->subject);
}

static int show(const struct command *command, const Fly__V1__QuotasReply *all)
{
    static const struct table_column columns[] = {
        {"SUBJECT", false}, {"VMS", true}, {"CORES", true}, {"MEMORY", true}, {"TTL", true}};
    json_t *array = json_array();
    bool has_ttl = false;

    for (size_t i = 0; i < all->n_quotas; i++) {
        has_ttl = has_ttl || all->quotas[i]->max_ttl_s != 0;
    }
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns) - !has_ttl);
    FLY_CHECK(array != NULL);
    if (all->n_quotas > 0) {
        qsort(all->quotas, all->n_quotas, sizeof(Fly__V1__Quota *), by_subject);
    }
    for (size_t i = 0; i < all->n_quotas; i++) {
        add(table, array, all->quotas[i]);
    }
    if (command->json) {
        command_put_json_lines(json_incref(array));
    } else if (all->n_quotas > 0) {
        table_print(table, stdout);
    } else {
        command_say(command,
                    "no quotas are set: create one with 'flyrpc users quota set NAME --vms 10'");
    }
    for (size_t i = 0; i < all->n_unreachable; i++) {
        command_say(command, "slice %s does not answer: its VMs are not counted",
                    all->unreachable[i]);
    }
    json_decref(array);
    table_destroy(table);
    return all->n_unreachable > 0 ? EXIT_TRY_AGAIN : EXIT_DONE;
}

static int list(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc users quota list",
        .doc = "Shows your quota and usage. With scope admin, shows all users.",
    };
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_edge_quotas, &request.base, false, &reply, &code) == FLY_OK) {
        code = show(&command, (const Fly__V1__QuotasReply *)reply.message);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

/* --- set and remove --- */

static const struct argp_option options[] = {
    {"vms", KEY_VMS, "N", 0, "Maximum number of VMs", 0},
    {"cores", KEY_CORES, "N", 0, "Maximum total number of cores", 0},
    {"memory", KEY_MEMORY, "SIZE", 0, "Maximum total memory, such as 64GB (default unit: GB)", 0},
    {"ttl", KEY_TTL, "TIME", 0, "Longest life of a reservation, with its extensions, such as 8h",
     0},
    {0},
};

static bool given[KEY_TTL + 1];

static uint32_t take_ttl(const char *value)
{
    int64_t ms = 0;

    if (strcmp(value, "any") != 0 &&
        (!fly_duration_parse(value, &ms) || ms % 1000 != 0 || ms / 1000 > WORKLOAD_TTL_MAX_S)) {
        command_usage("--ttl: '%.40s' is not a time from 1s to 366d, such as 8h", value);
    }
    return (uint32_t)(ms / 1000);
}

static void take(int key, const char *value, void *user)
{
    Fly__V1__Quota *quota = user;
    Fly__V1__Use *max = quota->max;

    given[key] = true;
    if (key == KEY_TTL) {
        quota->max_ttl_s = take_ttl(value);
    } else if (strcmp(value, "any") == 0) {
        *(key == KEY_VMS ? &max->vms : key == KEY_CORES ? &max->cores : &max->memory_bytes) = 0;
    } else if (key == KEY_MEMORY) {
        if (!fly_size_parse(value, &max->memory_bytes) || max->memory_bytes == 0) {
            command_usage("--memory: '%.40s' is not a size such as 64 (GB), 512MB or 4GiB", value);
        }
    } else if (command_number(value, 9) == 0) {
        command_usage("--%s: '%.40s' is not a number from 1 to 999999999",
                      key == KEY_VMS ? "vms" : "cores", value);
    } else {
        *(key == KEY_VMS ? &max->vms : &max->cores) = command_number(value, 9);
    }
}

/* Completes the quota with the user's present limits. Returns an exit code. */
static int keep_limits(struct command *command, Fly__V1__Quota *quota)
{
    Fly__V1__Use *max = quota->max;
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (given[KEY_VMS] && given[KEY_CORES] && given[KEY_MEMORY] && given[KEY_TTL]) {
        return code;
    }
    const enum fly_status status =
        command_try(command, &rpc_edge_quotas, &request.base, &reply, &failure);
    const Fly__V1__QuotasReply *all = (const Fly__V1__QuotasReply *)reply.message;
    for (size_t i = 0; status == FLY_OK && i < all->n_quotas; i++) {
        const Fly__V1__Use *now = all->quotas[i]->max;
        if (now != NULL && strcmp(all->quotas[i]->subject, quota->subject) == 0) {
            quota->max_ttl_s = given[KEY_TTL] ? quota->max_ttl_s : all->quotas[i]->max_ttl_s;
            max->vms = given[KEY_VMS] ? max->vms : now->vms;
            max->cores = given[KEY_CORES] ? max->cores : now->cores;
            max->memory_bytes = given[KEY_MEMORY] ? max->memory_bytes : now->memory_bytes;
        }
    }
    if (status == FLY_PERMISSION_DENIED) {
        command_say(command, "without the scope read, limits that you omit are lifted");
    } else if (status != FLY_OK) {
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

static int change(int argc, char **argv, struct command_spec spec)
{
    Fly__V1__SetRequest request = FLY__V1__SET_REQUEST__INIT;
    Fly__V1__Quota quota = FLY__V1__QUOTA__INIT;
    Fly__V1__Use max = FLY__V1__USE__INIT;
    const bool sets = spec.options != NULL;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    spec.args_doc = "SUBJECT";
    spec.words_min = spec.words_max = 1;
    quota.max = &max;
    spec.user = &quota;
    command_begin(&command, &spec, argc, argv);
    if (sets && !given[KEY_VMS] && !given[KEY_CORES] && !given[KEY_MEMORY] && !given[KEY_TTL]) {
        command_usage("specify --vms, --cores or --memory, or --ttl");
    }
    quota.subject = (char *)(uintptr_t)command.words[0];
    request.quota = &quota;
    request.sets_ttl = true;
    if (sets) {
        code = keep_limits(&command, &quota);
    }
    if (code == EXIT_DONE &&
        command_call(&command, &rpc_edge_set, &request.base, true, &reply, &code) == FLY_OK) {
        command_did(&command, "the quota of %s was %s", quota.subject, sets ? "set" : "removed");
        if (command.json) {
            command_put_json(shape_quota(&quota));
        } else {
            command_put_line(sets ? "set" : "removed", quota.subject);
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static int set(int argc, char **argv)
{
    return change(
        argc, argv,
        (struct command_spec){
            .name = "flyrpc users quota set",
            .doc = "Limits a user's resources across the cluster.\v"
                   "A limit that you omit stays, and the value 'any' lifts one. Existing VMs "
                   "are not affected. With --ttl, 'reserve' without a time gets that time, and "
                   "'launch' needs one. Needs a token with scope admin.",
            .options = options,
            .take = take});
}

static int take_away(int argc, char **argv)
{
    return change(
        argc, argv,
        (struct command_spec){.name = "flyrpc users quota remove",
                              .doc = "Removes a user's quota.\vNeeds a token with scope admin."});
}

COMMAND_MAIN(command_quota)
{
    static const struct command_entry commands[] = {
        {"list", list, "List quotas and usage", NULL},
        {"set", set, "Limit a user's VMs, cores, memory and time", "ada --vms 10 --memory 64GB"},
        {"remove", take_away, "Remove a user's quota", "ada"},
    };

    return command_dispatch("flyrpc users quota", "Manages per-user resource limits.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}
