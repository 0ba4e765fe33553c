/* flyrpc quota - how much a user may have and has, and for how long. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/absent_peer.h"
#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/shape_quota.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/quota/quota.h"
#include "proto/model/workload.h"

enum { KEY_VMS = 1, KEY_CORES, KEY_MEMORY, KEY_TTL, KEY_DEVICE, KEY_YES, KEY_DEFAULT };
enum { CELL_SIZE = 80, DEVICES_CELL_SIZE = 2 * QUOTA_DEVICES_TEXT_SIZE };

/* --- list --- */

/* Without `used`, only the limit. */
static void cell(const uint64_t *used, uint64_t max, bool bytes, char out[static CELL_SIZE])
{
    const uint64_t values[2] = {used != NULL ? *used : 0, max};
    char texts[2][FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(texts[i], sizeof texts[i], "%llu", (unsigned long long)values[i]);
        if (bytes) {
            fly_size_format(values[i], texts[i]);
        }
    }
    (void)snprintf(out, CELL_SIZE, "%s/%s", used != NULL ? texts[0] : "-",
                   max != 0 ? texts[1] : "any");
}

/* "fpga=0/0,gpu=1/2" */
static void devices_cell(const Fly__V1__Quota *q, char out[static DEVICES_CELL_SIZE])
{
    struct device_counts max = {.kind_count = 0};
    struct device_counts used = {.kind_count = 0};
    struct fly_error error;
    size_t size = 0;

    (void)device_counts_read(&max, q->max->devices, &error);
    (void)device_counts_read(&used, q->used != NULL ? q->used->devices : "", &error);
    (void)snprintf(out, DEVICES_CELL_SIZE, "any");
    for (uint32_t i = 0; i < max.kind_count; i++) {
        const struct device_count *has = device_counts_find(&used, max.kinds[i].name);
        char count[CELL_SIZE] = "-";
        if (has != NULL) {
            (void)snprintf(count, sizeof count, "%u", has->count);
        }
        fly_text_append(out, DEVICES_CELL_SIZE, &size, "%s%s=%s/%u", i > 0 ? "," : "",
                        max.kinds[i].name, count, max.kinds[i].count);
    }
}

static void add(struct table *table, json_t *array, const Fly__V1__Quota *q)
{
    char cells[3][CELL_SIZE];
    char ttl[FLY_TIME_TEXT_SIZE] = "any";
    char devices[DEVICES_CELL_SIZE];

    if (q == NULL || q->max == NULL) {
        return;
    }
    const Fly__V1__Use *used = q->used;
    cell(used != NULL ? &used->vms : NULL, q->max->vms, false, cells[0]);
    cell(used != NULL ? &used->cores : NULL, q->max->cores, false, cells[1]);
    cell(used != NULL ? &used->memory_bytes : NULL, q->max->memory_bytes, true, cells[2]);
    if (q->max_ttl_s != 0) {
        fly_duration_format(q->max_ttl_s, ttl);
    }
    devices_cell(q, devices);
    FLY_CHECK(
        table_add(table, (const char *const[]){q->is_default ? "(default)" : q->subject, cells[0],
                                               cells[1], cells[2], ttl, devices,
                                               q->is_default || q->inherited ? "default" : "own"}));
    json_t *object = shape_quota(q);
    FLY_CHECK(object != NULL && json_array_append_new(array, object) == 0);
}

static int by_subject(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__Quota *const *)a)->subject, (*(Fly__V1__Quota *const *)b)->subject);
}

/* A terminal gets only the columns that some quota uses. */
static void hide_unused(struct table *table, const Fly__V1__QuotasReply *all)
{
    bool has_ttl = false;
    bool has_devices = false;

    for (size_t i = 0; i < all->n_quotas; i++) {
        const Fly__V1__Quota *q = all->quotas[i];
        has_ttl = has_ttl || q->max_ttl_s != 0;
        has_devices = has_devices || (q->max != NULL && q->max->devices[0] != '\0');
    }
    if (all->default_quota != NULL) {
        return;
    }
    table_keep_for_pipe(table, "QUOTA");
    if (!has_ttl) {
        table_keep_for_pipe(table, "TTL");
    }
    if (!has_devices) {
        table_keep_for_pipe(table, "DEVICES");
    }
}

static int show(const struct command *command, const Fly__V1__QuotasReply *all)
{
    static const struct table_column columns[] = {
        {"SUBJECT", false}, {"VMS", true},      {"CORES", true}, {"MEMORY", true},
        {"TTL", true},      {"DEVICES", false}, {"QUOTA", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    json_t *array = json_array();

    FLY_CHECK(array != NULL);
    hide_unused(table, all);
    if (all->n_quotas > 0) {
        qsort(all->quotas, all->n_quotas, sizeof(Fly__V1__Quota *), by_subject);
    }
    for (size_t i = 0; i < all->n_quotas; i++) {
        add(table, array, all->quotas[i]);
    }
    add(table, array, all->default_quota);
    if (command->json) {
        command_put_json_lines(json_incref(array));
    } else if (json_array_size(array) > 0) {
        table_print(table, stdout);
    } else {
        command_say(command,
                    "no quotas are set: create one with 'flyrpc users quota set NAME --vms 10'");
    }
    for (size_t i = 0; i < all->n_unreachable; i++) {
        char peer[ABSENT_PEER_TEXT_SIZE];
        command_say(command, "%s does not answer: %s",
                    absent_peer_text(all->unreachable[i], all->absent, all->n_absent, peer),
                    all->uncounted ? "its VMs are not counted"
                                   : "its VMs count as they were last known");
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
    {"device", KEY_DEVICE, "KIND=N", 0,
     "Maximum number of devices of a kind, such as gpu=2; 0 allows none (repeatable)", 0},
    {"default", KEY_DEFAULT, NULL, 0, "Set the quota of each user who has none", 0},
    {"yes", KEY_YES, NULL, 0, "Accept a kind of device that no machine has", 0},
    {0},
};

static const struct argp_option remove_options[] = {
    {"default", KEY_DEFAULT, NULL, 0, "Remove the quota of the users who have none", 0},
    {0},
};

static bool given[KEY_DEFAULT + 1];
static char device_changes[DEVICES_CELL_SIZE]; /* all values of --device */

static void take_devices(const char *value)
{
    struct device_counts counts = {.kind_count = 0};
    size_t size = strlen(device_changes);
    struct fly_error error;

    if (value[strspn(value, " ,;")] == '\0' || size + strlen(value) + 2 > sizeof device_changes) {
        command_usage("--device: '%.40s' is not a limit such as gpu=2", value);
    }
    fly_text_append(device_changes, sizeof device_changes, &size, "%s,", value);
    if (device_counts_read(&counts, device_changes, &error) != FLY_OK) {
        command_usage("--device: '%.40s': %s", value, error.text);
    }
}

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
    if (key == KEY_YES) {
        return;
    }
    if (key == KEY_DEFAULT) {
        quota->is_default = true;
    } else if (key == KEY_DEVICE) {
        take_devices(value);
    } else if (key == KEY_TTL) {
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

/* The user's own quota, or else the default; NULL: none. */
static const Fly__V1__Quota *present_quota(const Fly__V1__QuotasReply *all, const char *subject)
{
    for (size_t i = 0; i < all->n_quotas; i++) {
        if (strcmp(all->quotas[i]->subject, subject) == 0) {
            return all->quotas[i];
        }
    }
    return all->default_quota;
}

static bool has_limit(const Fly__V1__Quota *quota)
{
    return quota->max->vms != 0 || quota->max->cores != 0 || quota->max->memory_bytes != 0 ||
           quota->max->devices[0] != '\0' || quota->max_ttl_s != 0;
}

/* Completes the quota with the present limits. `quota->max->devices` has room for all kinds.
 * Returns an exit code. */
static int keep_limits(struct command *command, Fly__V1__Quota *quota)
{
    Fly__V1__Use *max = quota->max;
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;
    struct device_counts devices = {.kind_count = 0};
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct fly_error error;
    int code = EXIT_DONE;

    const enum fly_status status =
        command_try(command, &rpc_edge_quotas, &request.base, &reply, &failure);
    const Fly__V1__QuotasReply *all = (const Fly__V1__QuotasReply *)reply.message;
    const Fly__V1__Quota *now = status == FLY_OK ? present_quota(all, quota->subject) : NULL;
    if (now != NULL && now->max != NULL) {
        quota->max_ttl_s = given[KEY_TTL] ? quota->max_ttl_s : now->max_ttl_s;
        max->vms = given[KEY_VMS] ? max->vms : now->max->vms;
        max->cores = given[KEY_CORES] ? max->cores : now->max->cores;
        max->memory_bytes = given[KEY_MEMORY] ? max->memory_bytes : now->max->memory_bytes;
        (void)device_counts_read(&devices, now->max->devices, &error);
    }
    if (device_counts_read(&devices, device_changes, &error) != FLY_OK) {
        command_usage("--device: %s", error.text);
    }
    (void)device_counts_format(&devices, max->devices);
    /* Without any limit the quota would be removed, and the default would apply instead. */
    quota->unlimited =
        status == FLY_OK && all->default_quota != NULL && !quota->is_default && !has_limit(quota);
    if (status == FLY_PERMISSION_DENIED) {
        command_say(command, "without the scope read, limits that you omit are lifted");
    } else if (status != FLY_OK) {
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

static void say_changed(struct command *command, const Fly__V1__Quota *quota, const char *deed)
{
    if (quota->is_default) {
        command_did(command, "the default quota was %s", deed);
    } else {
        command_did(command, "the quota of %s was %s", quota->subject, deed);
    }
    if (command->json) {
        command_put_json(shape_quota(quota));
    } else {
        command_put_line(deed, quota->is_default ? "(default)" : quota->subject);
    }
}

/* Returns an exit code. */
static int store(struct command *command, Fly__V1__SetRequest *request)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    enum fly_status status = command_try(command, &rpc_edge_set, &request->base, &reply, &failure);
    const bool doubts =
        status != FLY_OK && failure_cause(&failure) == FLY__V1__CAUSE__CAUSE_UNKNOWN_DEVICE;
    int code = EXIT_DONE;

    if (doubts && command_asks(command)) {
        command_say(command, "%s", failure.message);
        request->confirmed = command_confirm(command, "Set the quota all the same?");
        if (request->confirmed) {
            (void)command_call(command, &rpc_edge_set, &request->base, true, &reply, &code);
        } else {
            code = session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR;
        }
    } else if (status != FLY_OK) {
        if (doubts) {
            (void)fly_copy_string(
                failure.hint, sizeof failure.hint,
                "nothing was changed: correct the name, or add --yes if such machines will come");
        }
        code = command_fail_doubtful(command, &failure);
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
    char devices[QUOTA_DEVICES_TEXT_SIZE] = "";
    const bool sets = spec.options == options;
    struct command command;
    int code = EXIT_DONE;

    spec.args_doc = "[SUBJECT]";
    spec.words_max = 1;
    spec.take = take;
    max.devices = devices;
    quota.max = &max;
    spec.user = &quota;
    command_begin(&command, &spec, argc, argv);
    if ((command.word_count == 1) == given[KEY_DEFAULT]) {
        command_usage("specify either a user's name or --default");
    }
    if (sets && !given[KEY_VMS] && !given[KEY_CORES] && !given[KEY_MEMORY] && !given[KEY_TTL] &&
        !given[KEY_DEVICE]) {
        command_usage("specify --vms, --cores or --memory, or --ttl, or --device");
    }
    if (!quota.is_default) {
        quota.subject = (char *)(uintptr_t)command.words[0];
    }
    request.quota = &quota;
    request.sets_ttl = request.sets_devices = true;
    if (sets) {
        code = keep_limits(&command, &quota);
    }
    request.confirmed = given[KEY_YES];
    code = code == EXIT_DONE ? store(&command, &request) : code;
    if (code == EXIT_DONE) {
        say_changed(&command, &quota, sets ? "set" : "removed");
    }
    return command_end(&command, code);
}

static int set(int argc, char **argv)
{
    return change(
        argc, argv,
        (struct command_spec){
            .name = "flyrpc users quota set",
            .doc = "Limits a user's resources across the cluster.\v"
                   "A limit that you omit stays, and the value 'any' lifts one. A user's first "
                   "quota begins as a copy of the default. A whole machine counts with all its "
                   "cores, memory and devices. Existing VMs are not affected. With --ttl, "
                   "'reserve' without a time gets that time, and 'launch' needs one. Needs a token "
                   "with scope admin.",
            .options = options});
}

static int take_away(int argc, char **argv)
{
    return change(argc, argv,
                  (struct command_spec){.name = "flyrpc users quota remove",
                                        .doc = "Removes a user's quota, so that the default "
                                               "applies.\vNeeds a token with scope admin.",
                                        .options = remove_options});
}

COMMAND_MAIN(command_quota)
{
    static const struct command_entry commands[] = {
        {"list", list, "List quotas and usage", NULL},
        {"set", set, "Limit a user's VMs, cores, memory, devices and time",
         "ada --vms 10 --device gpu=2"},
        {"remove", take_away, "Remove a user's quota", "ada"},
    };

    return command_dispatch("flyrpc users quota", "Manages per-user resource limits.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}
