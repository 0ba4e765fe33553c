/*
 * flyrpc drain - cordons a node or a machine, and moves away what can move.
 *
 * A reservation stays. Any other allocation is launched anew elsewhere for its owner, and then
 * destroyed here. The cluster moves the replicas of an app (client/apps/app_move.h). Of other
 * programs only their host knows what runs: they stay, and are listed. A drain that broke off is
 * typed again: the key of each launch is made of the old VM's id, so none is made twice.
 */
#include "client/command/cluster/drain.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_move.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/auth/token_edge.h"
#include "client/command/cluster/cordon.h"
#include "client/command/volume/suspension.h"
#include "client/command/volume/vacate.h"
#include "client/lib/app_groups.h"
#include "client/lib/launching.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/drain_key.h"

enum {
    PAGE_SIZE = 1000,
    SLICE_SIZE = 8,
    MOVE_MS = 30000,
};

enum { REQUEST_TEXT_SIZE = 512, STUCK_MAX = 16 };

/* A launch that has waited all of its time for an absent peer. An equal one would wait as long. */
struct stuck_launch {
    char request[REQUEST_TEXT_SIZE];
    char why[RPC_TEXT_SIZE];
};

struct drain {
    struct stuck_launch stuck[STUCK_MAX];
    size_t stuck_count;
    bool host_leaves; /* the cluster, with its trash */
    struct drain_limits limits;
    struct command *command;
    char slice[SLICE_SIZE]; /* of the node; "": `machine` is one */
    const char *machine;
    char former_name[FLY_NAME_SIZE]; /* `machine` may point here */
    struct table *table;
    json_t *array;
    size_t stay;
    bool copies_stay;
    struct session admin; /* the caller's, without the command's limit for all calls together */
};

/* --- what is there --- */

/* The slice of a node; "" when no node that brought machines has the name. */
static int find_slice(struct drain *d, const char *name)
{
    Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    if (command_call(d->command, &rpc_admin_members, &request.base, false, &reply, &code) ==
        FLY_OK) {
        const Fly__V1__MembersReply *all = (const Fly__V1__MembersReply *)reply.message;
        for (size_t i = 0; i < all->n_members; i++) {
            const Fly__V1__Member *m = all->members[i];
            if ((strcmp(m->name, name) == 0 || strcmp(m->id, name) == 0) && m->n_slices > 0 &&
                (d->slice[0] == '\0' || m->state != FLY__V1__MEMBER_STATE__MEMBER_LEFT)) {
                (void)snprintf(d->slice, sizeof d->slice, "%s", m->slices[0]->slice);
            }
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

static bool is_there(const struct drain *d, const Fly__V1__Vm *vm)
{
    return vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED &&
           (d->limits.stays == NULL || !d->limits.stays(d->limits.user, vm)) &&
           (d->slice[0] != '\0' ? strcmp(vm->slice, d->slice) == 0
                                : strcmp(vm->machine, d->machine) == 0);
}

/* Whether the slice has the drained machines. True if the edge cannot tell. */
static bool is_drained_slice(const struct drain *d, const char *slice)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure ignored = {0};
    bool is_drained = true;

    if (d->slice[0] != '\0') {
        return strcmp(d->slice, slice) == 0;
    }
    request.name_prefix = (char *)(uintptr_t)d->machine;
    if (command_try(d->command, &rpc_edge_machines, &request.base, &reply, &ignored) == FLY_OK) {
        const Fly__V1__ListMachinesReply *list = (const Fly__V1__ListMachinesReply *)reply.message;
        for (size_t i = 0; i < list->n_machines; i++) {
            if (strcmp(list->machines[i]->name, d->machine) == 0) {
                is_drained = strcmp(list->machines[i]->slice, slice) == 0;
            }
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&ignored);
    return is_drained;
}

/* A node that falls silent after the cordon must not look empty. */
static int check_complete(const struct drain *d, const Fly__V1__ListReply *page)
{
    struct failure failure = {.connected = true, .status = FLY_UNAVAILABLE, .retryable = true};

    for (size_t i = 0; i < page->n_unreachable; i++) {
        if (is_drained_slice(d, page->unreachable[i])) {
            (void)snprintf(failure.message, sizeof failure.message,
                           "%s is cordoned, but its node does not list its VMs; try again",
                           d->machine);
            return command_fail_as(d->command, &failure, EXIT_TRY_AGAIN);
        }
    }
    return EXIT_DONE;
}

static void put(struct drain *d, const Fly__V1__Vm *vm, const Fly__V1__Vm *moved, const char *why)
{
    char words[RPC_TEXT_SIZE + 64];

    d->stay += moved == NULL && why != NULL;
    (void)snprintf(words, sizeof words, "%s%s",
                   moved != NULL ? "is now " : "stays: ", moved != NULL ? moved->id : why);
    if (why == NULL && moved == NULL) {
        (void)snprintf(words, sizeof words, "replaced by replicas on other machines");
    }
    FLY_CHECK(table_add(d->table,
                        (const char *const[]){vm->id, vm->name, vm->subject, vm->machine, words}));
    table_explain(d->table, "RESULT", "stays", moved == NULL && why != NULL ? why : "");
    json_t *object =
        json_pack("{ss,ss,ss,ss,ss?,ss?,ss?,sb,so}", "id", vm->id, "name", vm->name, "subject",
                  vm->subject, "machine", vm->machine, "moved_to", moved != NULL ? moved->id : NULL,
                  "to_machine", moved != NULL ? moved->machine : NULL, "why_not", why, "reserved",
                  vm->reserved, "ends_at", shape_time_or_null(holding_end_ms(vm)));
    FLY_CHECK(object != NULL && json_array_append_new(d->array, object) == 0);
}

/* --- an allocation --- */

/* The list may be minutes old, and the owner may have released or extended the VM since. NULL: the
 * VM has ended, or it stays and that was said. */
static const Fly__V1__Vm *read_again(struct drain *d, const Fly__V1__Vm *vm,
                                     struct rpc_reply *reply)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct failure failure = {0};
    const Fly__V1__Vm *now = NULL;

    request.vm = vm->id;
    if (session_call_again(&d->admin, &rpc_edge_status, &request.base, MOVE_MS, reply, &failure) ==
        FLY_OK) {
        now = ((const Fly__V1__StatusReply *)reply->message)->vm;
    } else if (failure.status != FLY_NOT_FOUND) {
        put(d, vm, NULL, failure.message);
    }
    failure_fini(&failure);
    return now != NULL && now->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED ? now : NULL;
}

/* The replacement of a VM that has ended meanwhile stays, because another drain may have ended it.
 */
static void destroy_replaced(struct drain *d, const Fly__V1__Vm *vm, const Fly__V1__Vm *replacement)
{
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char why[RPC_TEXT_SIZE];

    request.vm = vm->id;
    if (session_call_again(&d->admin, &rpc_edge_destroy, &request.base, MOVE_MS, &reply,
                           &failure) != FLY_OK) {
        (void)snprintf(why, sizeof why, "its replacement is %.16s, but: %.300s", replacement->id,
                       failure.message);
        put(d, vm, NULL, why);
    } else {
        put(d, vm, replacement, NULL);
        if (((const Fly__V1__DestroyReply *)reply.message)->already) {
            command_say(d->command, "warning: %s had just ended: ask %s whether %s is still needed",
                        vm->id, vm->subject, replacement->id);
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
}

static void describe_request(const Fly__V1__Vm *vm, char out[static REQUEST_TEXT_SIZE])
{
    (void)snprintf(out, REQUEST_TEXT_SIZE, "%s %u %llu %s|%s", vm->region, vm->cores,
                   (unsigned long long)vm->memory_bytes, vm->where, vm->not_with);
}

/* NULL: no equal launch was stuck. */
static const char *why_stuck(const struct drain *d, const Fly__V1__Vm *vm)
{
    char request[REQUEST_TEXT_SIZE];

    describe_request(vm, request);
    for (size_t i = 0; i < d->stuck_count; i++) {
        if (strcmp(d->stuck[i].request, request) == 0) {
            return d->stuck[i].why;
        }
    }
    return NULL;
}

static void note_failure(struct drain *d, const Fly__V1__Vm *vm, const struct failure *failure)
{
    if (failure->reason == FLY__V1__REASON__REASON_OWNER_UNREACHABLE &&
        d->stuck_count < STUCK_MAX) {
        struct stuck_launch *stuck = &d->stuck[d->stuck_count++];
        describe_request(vm, stuck->request);
        (void)fly_copy_string(stuck->why, sizeof stuck->why, failure->message);
    }
}

static void replace_allocation(struct drain *d, const Fly__V1__Vm *vm)
{
    struct launching_spec spec = {.region = vm->region,
                                  .cores = vm->cores,
                                  .memory_bytes = vm->memory_bytes,
                                  .reservation = RESERVATION_OF(vm),
                                  .name = vm->name,
                                  .labels = vm->labels[0] != '\0' ? vm->labels : NULL,
                                  .where = vm->where,
                                  .not_with = vm->not_with,
                                  .packing = PACKING_SPREAD,
                                  .key_given = true,
                                  .timeout_ms = MOVE_MS};
    struct launching_result result;
    uint64_t id = 0;

    if (!vmid_parse(vm->id, &id)) {
        put(d, vm, NULL, "the edge has returned an invalid id");
        return;
    }
    if (vm->ends_at_ms != 0) {
        int64_t left_ms = vm->ends_at_ms - session_wall_ms(&d->command->session);
        spec.ttl_s = left_ms > 1000 ? (uint32_t)(left_ms / 1000) : 1;
    }
    spec.key = drain_key(id);
    spec.owner = vm->subject;
    launching_run(&d->admin, &spec, &result);
    if (result.end != OUTCOME_OK || result.launched == NULL || result.launched->vm == NULL) {
        note_failure(d, vm, &result.failure);
        put(d, vm, NULL, result.failure.message);
    } else if (result.launched->vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED &&
               result.launched->vm->replaced_by[0] == '\0') {
        put(d, vm, NULL, "an earlier drain's replacement was destroyed, so its owner must move it");
    } else {
        destroy_replaced(d, vm, result.launched->vm);
    }
    launching_result_fini(&result);
}

/* Nothing can move the work of somebody who has reserved this very machine. */
static void move_allocation(struct drain *d, const Fly__V1__Vm *listed)
{
    char until[HOLDING_TEXT_SIZE];
    char why[RPC_TEXT_SIZE];
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = read_again(d, listed, &reply);

    if (vm != NULL && vm->reserved) {
        (void)snprintf(why, sizeof why, "%s by %.63s, %.200s",
                       vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED ? "booked" : "reserved",
                       vm->subject, holding_terms(vm, until));
        put(d, vm, NULL, why);
    } else if (vm != NULL && why_stuck(d, vm) != NULL) {
        put(d, vm, NULL, why_stuck(d, vm));
    } else if (vm != NULL) {
        replace_allocation(d, vm);
    }
    rpc_reply_fini(&reply);
}

/* Returns an exit code, which is an error only if the drain cannot go on. */
static int move(struct drain *d, const Fly__V1__Vm *vm)
{
    char why[RPC_TEXT_SIZE];
    int code = EXIT_DONE;

    if (vm->workload.len == 0) {
        move_allocation(d, vm);
    } else if (app_groups_release(vm) != 0) {
        code = app_move(d->command, vm, vacate_volume, !d->host_leaves, why);
        if (code != EXIT_DONE && why[0] == '\0') {
            (void)snprintf(why, sizeof why, "its move has not finished");
        }
        put(d, vm, NULL, why[0] != '\0' ? why : NULL);
    } else {
        put(d, vm, NULL,
            "only this host has the VM's program: launch a replacement elsewhere, then destroy "
            "this VM");
    }
    return code;
}

/* --- the command --- */

/* All that was there at the beginning; the pages are kept, since VMs come and go. */
static int move_all(struct drain *d)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct rpc_reply *pages = NULL;
    size_t count = 0;
    int code = EXIT_DONE;

    request.machine = (char *)(uintptr_t)(d->slice[0] == '\0' ? d->machine : "");
    request.with_booked = true;
    request.limit = PAGE_SIZE;
    do {
        struct rpc_reply *reply = command_next_page(&pages, &count);
        request.after = 0;
        if (count > 1) {
            request.after = ((const Fly__V1__ListReply *)pages[count - 2].message)->next;
        }
        if (command_call(d->command, &rpc_edge_list, &request.base, false, reply, &code) !=
            FLY_OK) {
            break;
        }
    } while (((const Fly__V1__ListReply *)pages[count - 1].message)->next != 0);
    for (size_t i = 0; i < count && code == EXIT_DONE; i++) {
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)pages[i].message;
        code = check_complete(d, page);
        for (size_t j = 0; j < page->n_vms && code == EXIT_DONE && !session_interrupted(); j++) {
            if (is_there(d, page->vms[j]) && !page->vms[j]->missed) {
                code = move(d, page->vms[j]);
            }
        }
    }
    command_free_pages(pages, count);
    return code;
}

static void drain_init(struct drain *d, struct command *command, const char *name)
{
    static const struct table_column columns[] = {
        {"VM", false}, {"NAME", false}, {"SUBJECT", false}, {"MACHINE", false}, {"RESULT", false}};

    *d = (struct drain){.command = command,
                        .machine = name,
                        .table = table_create(columns, FLY_ARRAY_COUNT(columns)),
                        .array = json_array()};
    FLY_CHECK(d->array != NULL);
    session_init_beside(&d->admin, &command->session);
    session_limit(&d->admin, 0, 0);
    TABLE_RANK(d->table, "SUBJECT", "MACHINE");
}

static int drain_vms(struct drain *d, struct command *command, const char *name, const char *reason)
{
    struct cordon cordon = {.name = name, .reason = reason};

    drain_init(d, command, name);
    int code = cordon_ask(command, &cordon);
    const uint32_t slice = cordon.slice;
    if (cordon.machine[0] != '\0') {
        d->machine = memcpy(d->former_name, cordon.machine, sizeof d->former_name);
    }
    cordon_fini(&cordon);
    if (slice != 0) {
        (void)snprintf(d->slice, sizeof d->slice, "%06x", slice & 0xffffff);
    } else if (code == EXIT_DONE) {
        code = find_slice(d, name);
    }
    return code == EXIT_DONE ? move_all(d) : code;
}

static void drain_fini(struct drain *d)
{
    session_fini(&d->admin);
    table_destroy(d->table);
    json_decref(d->array);
}

int drain_slice(struct command *command, const char *slice, struct drain_limits limits)
{
    static struct drain d;
    char name[sizeof "slice " + SLICE_SIZE];

    (void)snprintf(name, sizeof name, "slice %.6s", slice);
    drain_init(&d, command, limits.host != NULL ? limits.host : name);
    (void)fly_copy_string(d.slice, sizeof d.slice, slice);
    d.host_leaves = true;
    d.limits = limits;
    int code = move_all(&d);
    if (json_array_size(d.array) > 0) {
        table_print(d.table, stderr);
    }
    if (code == EXIT_DONE && limits.host != NULL) {
        code =
            vacate_host(command, limits.host, (uint32_t)strtoul(slice, NULL, 16), &d.copies_stay);
    }
    drain_fini(&d);
    return code;
}

static void take_reason(int key, const char *value, void *reason)
{
    (void)key;
    *(const char **)reason = cordon_take_reason(value);
}

COMMAND_MAIN(command_drain)
{
    static const struct argp_option options[] = {{"reason", 1, "TEXT", 0, CORDON_REASON_HELP, 0},
                                                 {0}};
    const char *reason = NULL;
    const struct command_spec spec = {
        .name = "flyrpc machines drain",
        .args_doc = "NAME",
        .doc = "Cordons a node's machines, or one machine, and moves their VMs elsewhere.\v"
               "Reservations stay, and the command names their owners and ends. "
               "Any other allocation gets a new id, and keeps the conditions of its launch. App "
               "replicas are replaced with zero downtime, "
               "unless they stop first. Those with volumes move as in 'flyrpc volume move'. If a "
               "VM or a "
               "volume cannot move, the command prints the reason and exits 2. Needs a token with "
               "all scopes. 'flyrpc machines uncordon' allows new VMs again.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take_reason,
        .user = &reason,
    };
    static struct drain d;
    struct command command;

    command_begin(&command, &spec, argc, argv);
    int code = drain_vms(&d, &command, command.words[0], reason);
    const uint32_t slice = (uint32_t)strtoul(d.slice, NULL, 16);
    code = code == EXIT_DONE && d.stay == 0
               ? vacate_host(&command, d.machine, slice, &d.copies_stay)
               : code;
    code =
        code == EXIT_DONE ? vacate_name_volumes(&command, d.machine, slice, &d.copies_stay) : code;
    if (code == EXIT_DONE && command.json) {
        command_put_json_lines(json_incref(d.array));
    } else if (code == EXIT_DONE) {
        size_t count = json_array_size(d.array);
        if (count > 0) {
            table_print(d.table, stdout);
        }
        command_say(&command, "%s is cordoned; %zu of its %zu VMs moved", command.words[0],
                    count - d.stay, count);
    }
    if (code == EXIT_DONE) {
        suspension_warn_of_shutdown(&command, d.slice);
    }
    drain_fini(&d);
    return command_end(
        &command, code == EXIT_DONE && (d.stay > 0 || d.copies_stay) ? EXIT_NO_PLACEMENT : code);
}
