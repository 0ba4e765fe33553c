/*
 * flyrpc place, flyrpc why - where a launch would go now, and why not to the other machines. They
 * take the options of launch, ask only the edge, and change nothing.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/machine_table.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "client/workload/launch_options.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/booking.h"
#include "proto/model/care_wire.h"
#include "proto/model/placing_wire.h"

enum {
    NAMED_MAX = 8, /* machines in a sentence */
    ROWS_MAX = 40, /* machines that are listed one by one */
};

struct ask {
    struct command command;
    struct placing_spec spec;
    char named[REGION_LIST_MAX][REGION_WORD_SIZE]; /* regions, in the order of wish */
    size_t named_count;
    struct machine_list list; /* their machines, in that order, then those of `any` */
    size_t any_from;          /* where these begin */
};

static bool is_named(const struct ask *ask, const char *region)
{
    for (size_t i = 0; i < ask->named_count; i++) {
        if (strcasecmp(ask->named[i], region) == 0) {
            return true;
        }
    }
    return false;
}

/* Every machine of a region that was not named. */
static int fetch_any(struct ask *ask)
{
    struct machine_list *list = &ask->list;
    int code = machine_list_fetch(&ask->command, "", "", 0, list);
    size_t kept = ask->any_from;

    for (size_t i = kept; code == EXIT_DONE && i < list->count; i++) {
        if (!is_named(ask, list->machines[i]->region)) {
            list->machines[kept++] = list->machines[i];
        }
    }
    list->count = code == EXIT_DONE ? kept : list->count;
    return code;
}

/* EXIT_DONE, or how the command ends. */
static int fetch(struct ask *ask, const char *regions)
{
    char region[REGION_WORD_SIZE];
    bool any = false;
    int code = EXIT_DONE;

    if (!command_connect(&ask->command, &code)) {
        return code;
    }
    for (const char *at = regions; code == EXIT_DONE && word_list_next(&at, region);) {
        any = any || region_is_any(region);
        if (!region_is_any(region) && !is_named(ask, region)) {
            memcpy(ask->named[ask->named_count++], region, sizeof region);
            code = machine_list_fetch(&ask->command, region, "", 0, &ask->list);
        }
    }
    ask->any_from = ask->list.count;
    return code == EXIT_DONE && any ? fetch_any(ask) : code;
}

/* --- sums --- */

/* Machines of a region that lack the same. */
struct group {
    const char *region;
    uint32_t lacks;
    uint64_t machines;
    uint64_t fits;
};

struct groups {
    struct group *all;
    size_t count;
};

static struct group *group_of(struct groups *groups, const char *region, uint32_t lacks)
{
    for (size_t i = groups->count; i-- > 0;) { /* neighbours are alike */
        if (groups->all[i].lacks == lacks && strcasecmp(groups->all[i].region, region) == 0) {
            return &groups->all[i];
        }
    }
    struct group *grown = realloc(groups->all, (groups->count + 1) * sizeof *grown);
    FLY_CHECK(grown != NULL);
    groups->all = grown;
    grown[groups->count] = (struct group){.region = region, .lacks = lacks};
    return &grown[groups->count++];
}

static void add(struct groups *groups, const Fly__V1__Machine *m, const struct placing_spec *spec,
                uint32_t lacks)
{
    struct group *group = group_of(groups, m->region, lacks);

    group->machines++;
    group->fits += placing_judge_message(m, spec).fits;
}

/* --- place --- */

/* The first region with room gets the VM; those of `any` are as good as each other. */
static size_t choose_next(struct ask *ask, const struct groups *regions, const char **region)
{
    const Fly__V1__Machine **machines = ask->list.machines;
    size_t count = 0;

    *region = NULL;
    for (size_t i = 0; i < ask->named_count && *region == NULL; i++) {
        *region = regions->all[i].fits > 0 ? regions->all[i].region : NULL;
    }
    for (size_t i = *region != NULL ? 0 : ask->any_from; i < ask->list.count; i++) {
        if (*region == NULL || strcasecmp(machines[i]->region, *region) == 0) {
            machines[count++] = machines[i];
        }
    }
    count = placing_next(machines, count, &ask->spec);
    machine_list_sort(machines, count);
    return count;
}

static void put_place_json(const struct ask *ask, const struct groups *regions, const char *region,
                           size_t next)
{
    json_t *rows = json_array();
    json_t *names = json_array();

    for (size_t i = 0; i < regions->count; i++) {
        const struct group *g = &regions->all[i];
        (void)json_array_append_new(
            rows, json_pack("{s:o,s:I,s:I}", "region", shape_text(g->region), "machines",
                            (json_int_t)g->machines, "fits", (json_int_t)g->fits));
    }
    for (size_t i = 0; i < next; i++) {
        (void)json_array_append_new(names, shape_text(ask->list.machines[i]->name));
    }
    json_t *object =
        json_pack("{s:o,s:o,s:o}", "region", region != NULL ? shape_text(region) : json_null(),
                  "next", names, "regions", rows);
    FLY_CHECK(object != NULL);
    command_put_json(object);
}

static void put_place(const struct ask *ask, const struct groups *regions, size_t next)
{
    static const struct table_column columns[] = {
        {"REGION", false}, {"MACHINES", true}, {"FITS", true}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char names[RPC_TEXT_SIZE] = "";
    size_t size = 0;

    for (size_t i = 0; i < regions->count; i++) {
        const struct group *g = &regions->all[i];
        char machines[24];
        char fits[24];
        (void)snprintf(machines, sizeof machines, "%llu", (unsigned long long)g->machines);
        (void)snprintf(fits, sizeof fits, "%llu", (unsigned long long)g->fits);
        FLY_CHECK(table_add(table, (const char *const[]){g->region, machines, fits}));
    }
    table_finish(table, stdout);
    for (size_t i = 0; i < next && i < NAMED_MAX; i++) {
        const Fly__V1__Machine *m = ask->list.machines[i];
        fly_text_append(names, sizeof names, &size, "%s%.63s (%.15s)",
                        i > 0       ? ", "
                        : next == 1 ? ""
                                    : "one of ",
                        m->name, m->region);
    }
    if (next > NAMED_MAX) {
        fly_text_append(names, sizeof names, &size, " and %zu more", next - NAMED_MAX);
    }
    if (next > 0) {
        command_put_line("next", names);
    }
}

static struct launch_input input;

static void take_spec(struct ask *ask)
{
    const uint32_t ttl_s = input.program.workload.ttl_s;
    const int64_t now_ms = fly_clock_wall_ms();

    if (input.not_with[0] != '\0') {
        command_usage(
            "--not-with cannot be previewed: only a launch checks the labels of other VMs");
    }
    if (input.candidates.count > 0) {
        command_usage("--candidates cannot be previewed: 'flyrpc candidates' lists the machines");
    }
    memcpy(ask->list.where, input.where, sizeof ask->list.where);
    ask->spec = (struct placing_spec){
        .cores = input.cores,
        .memory_bytes = input.memory_bytes,
        .reservation = VM_SIZE_RESERVATION(&input),
        .runs = input.program.given || ask->command.program_count > 0 || input.arch != NULL,
        .arch = input.arch,
        .packing = input.packing,
        .whole = input.whole_machine,
        .now_ms = now_ms,
        .until_ms = ttl_s != 0 ? now_ms + booking_ms(ttl_s) : 0,
    };
    FLY_CHECK(devices_parse(input.devices, &ask->spec.devices, &(struct fly_error){0}) == FLY_OK);
}

COMMAND_MAIN(command_place_vm)
{
    const struct command_spec spec = {
        .name = "flyrpc place",
        .args_doc = "[-- PROGRAM [ARGUMENT...]]",
        .doc = "Previews where a launch would be placed, and how many such VMs fit.\v"
               "FITS is the number of VMs that fit now, each on one machine. Nothing is reserved: "
               "the slice owner decides at launch. Exits 2 if no VM fits, or fewer than --count; "
               "'flyrpc why' shows the reasons.",
        .usual = " region memory cores count ",
        .options = launch_options(),
        .take = launch_take,
        .user = &input,
        .program = true,
    };
    struct groups regions = {0};
    struct ask ask = {0};
    const char *region = NULL;

    program_init(&input.program);
    command_begin(&ask.command, &spec, argc, argv);
    launch_check(&input);
    take_spec(&ask);
    int code = fetch(&ask, input.region);
    ask.spec.teams = ask.list.caller_teams;
    if (code == EXIT_DONE) {
        for (size_t i = 0; i < ask.named_count; i++) {
            (void)group_of(&regions, ask.named[i], 0);
        }
        for (size_t i = 0; i < ask.list.count; i++) {
            add(&regions, ask.list.machines[i], &ask.spec, 0);
        }
        size_t next = choose_next(&ask, &regions, &region);
        if (ask.command.json) {
            put_place_json(&ask, &regions, region, next);
        } else {
            put_place(&ask, &regions, next);
        }
        code = machine_list_end(&ask.command, &ask.list);
        uint64_t fits = 0;
        for (size_t i = 0; i < regions.count; i++) {
            fits += regions.all[i].fits;
        }
        code = code == EXIT_DONE && (next == 0 || fits < input.count) ? EXIT_NO_PLACEMENT : code;
    }
    free(regions.all);
    machine_list_fini(&ask.list);
    return command_end(&ask.command, code);
}

/* --- why --- */

static void put_why_json(const struct ask *ask, const Fly__V1__Vm *vm)
{
    for (size_t i = 0; i < ask->list.count; i++) {
        const Fly__V1__Machine *m = ask->list.machines[i];
        const struct placing_verdict verdict = placing_judge_message(m, &ask->spec);
        json_t *object = shape_machine(m);
        json_t *why = json_array();
        for (enum placing_lack k = 0; k < PLACING_LACKS; k++) {
            if ((verdict.lacks & PLACING_BIT(k)) != 0) {
                (void)json_array_append_new(why, json_string(placing_code(k)));
            }
        }
        (void)json_object_set_new(object, "fits", json_integer((json_int_t)verdict.fits));
        if (machine_free_until_ms(&verdict) != 0) {
            (void)json_object_set_new(object, "free_until", shape_time_or_null(verdict.until_ms));
        }
        (void)json_object_set_new(object, "has_vm", json_boolean(machine_has_vm(m, vm)));
        FLY_CHECK(json_object_set_new(object, "why_not", why) == 0);
        command_put_json_element(object, i);
    }
    command_end_json_elements(ask->list.count);
}

/* Below the groups, each different note once, with the first machine that has it. */
static void add_cordons(struct table *table, const struct machine_list *list)
{
    const bool is_terminal = text_terminal_width(stdout) != SIZE_MAX;
    json_t *seen = json_object();
    char cordon[MACHINE_CORDON_TEXT_SIZE];
    char line[MACHINE_CORDON_TEXT_SIZE + 2 * FLY_NAME_SIZE];

    for (size_t i = 0; i < list->count && json_object_size(seen) < ROWS_MAX; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        if (m->cordoned_by[0] != '\0' && (m->cordon_reason[0] != '\0' || is_terminal) &&
            json_object_get(seen, machine_cordon_text(m, cordon)) == NULL) {
            (void)json_object_set_new(seen, cordon, json_true());
            (void)snprintf(line, sizeof line, "%.63s is cordoned by %s", m->name, cordon);
            FLY_CHECK(table_add_note(table, line));
        }
    }
    json_decref(seen);
}

static void add_cares(struct table *table, const struct machine_list *list)
{
    char care[CARE_TEXT_SIZE];
    char line[CARE_TEXT_SIZE + 2 * FLY_NAME_SIZE];

    for (size_t i = 0, shown = 0; i < list->count && shown < ROWS_MAX; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        if (m->care != NULL) {
            (void)snprintf(line, sizeof line, "%.63s is %s", m->name,
                           care_describe(m->care, fly_clock_wall_ms(), care));
            FLY_CHECK(table_add_note(table, line));
            shown++;
        }
    }
}

static void put_groups(const struct ask *ask)
{
    static const struct table_column columns[] = {
        {"REGION", false}, {"MACHINES", true}, {"WHY NOT", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    struct groups groups = {0};

    for (size_t i = 0; i < ask->list.count; i++) {
        const Fly__V1__Machine *m = ask->list.machines[i];
        add(&groups, m, &ask->spec, placing_judge_message(m, &ask->spec).lacks);
    }
    for (size_t i = 0; i < groups.count; i++) {
        const struct group *g = &groups.all[i];
        char machines[24];
        char why[PLACING_WORDS_SIZE];
        (void)snprintf(machines, sizeof machines, "%llu", (unsigned long long)g->machines);
        machine_why_words(g->lacks, g->fits, why);
        FLY_CHECK(table_add(table, (const char *const[]){g->region, machines, why}));
    }
    add_cordons(table, &ask->list);
    add_cares(table, &ask->list);
    table_finish(table, stdout);
    free(groups.all);
}

/* What the VM of the command line has is what is asked for. NULL: *code is how the command ends. */
static const Fly__V1__Vm *ask_vm(struct ask *ask, struct rpc_reply *reply, int *code)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct failure failure = {0};
    char id[VMID_TEXT_SIZE];

    request.vm = (char *)(uintptr_t)command_vm_word(&ask->command, 0, id);
    if (command_try(&ask->command, &rpc_edge_status, &request.base, reply, &failure) != FLY_OK) {
        *code = command_fail_vm(&ask->command, &failure, false);
        failure_fini(&failure);
        return NULL;
    }
    const Fly__V1__Vm *vm = ((const Fly__V1__StatusReply *)reply->message)->vm;
    if (vm == NULL) {
        *code = command_fail_text(&ask->command, "the edge reported success but returned no VM");
        return NULL;
    }
    ask->spec = (struct placing_spec){.cores = vm->cores,
                                      .memory_bytes = vm->memory_bytes,
                                      .reservation = RESERVATION_OF(vm),
                                      .until_ms = vm->ends_at_ms,
                                      .runs = vm->want != FLY__V1__VM_WANT__VM_WANT_NONE};
    return vm;
}

COMMAND_MAIN(command_why)
{
    const struct command_spec spec = {
        .name = "flyrpc why",
        .args_doc = "[VM] [-- PROGRAM [ARGUMENT...]]",
        .doc = "Explains why each machine cannot take a launch with these options, or a given VM.\v"
               "With more than 40 machines, the output is grouped by region and reason; --json "
               "lists every machine. Only a launch detects that a host lacks something the program "
               "needs, such as its image.",
        .words_max = 1,
        .usual = " region memory cores count ",
        .options = launch_options(),
        .take = launch_take,
        .user = &input,
        .program = true,
    };
    const Fly__V1__Vm *vm = NULL;
    struct rpc_reply reply = {0};
    struct ask ask = {0};
    int code = EXIT_DONE;

    program_init(&input.program);
    command_begin(&ask.command, &spec, argc, argv);
    if (ask.command.word_count > 0) {
        vm = ask_vm(&ask, &reply, &code);
        (void)fly_copy_string(ask.list.where, sizeof ask.list.where,
                              vm != NULL && input.where[0] == '\0' ? vm->where : input.where);
    } else {
        launch_check(&input);
        take_spec(&ask);
    }
    if (code == EXIT_DONE) {
        code = fetch(&ask, vm != NULL ? vm->region : input.region);
        ask.spec.teams = ask.list.caller_teams;
    }
    if (code == EXIT_DONE) {
        if (ask.command.json) {
            put_why_json(&ask, vm);
        } else if (ask.list.count <= ROWS_MAX) {
            table_finish(machine_table_of_lacks(&ask.list, &ask.spec, vm), stdout);
        } else {
            put_groups(&ask);
        }
        code = machine_list_end(&ask.command, &ask.list);
    }
    rpc_reply_fini(&reply);
    machine_list_fini(&ask.list);
    return command_end(&ask.command, code);
}
