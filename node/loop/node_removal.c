/* node_removal - the two steps of `flyrpc machines remove` that no other command has. */
#include <string.h>

#include "fly/v1/admin.rpc.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster_file/cluster_file.h"
#include "node/detached/handover.h"
#include "node/inventory/assign.h"
#include "node/ledger/core/cordons.h"
#include "node/ledger/ledger_sync.h"
#include "node/ledger/retired.h"
#include "node/loop/node_inventory.h"
#include "node/loop/node_parts.h"
#include "node/server/handler.h"
#include "node/slice/cookie.h"
#include "node/slice/core/state/cleanings.h"
#include "node/successor/key_home.h"
#include "proto/base/log.h"

enum { CHANGES_MAX = 256 }; /* for one call */

static void stop_for_good(struct front *f, struct rpc_call *call)
{
    struct node *n = f->config.agent_user;
    const Fly__V1__LeaveReply reply = FLY__V1__LEAVE_REPLY__INIT;
    const struct fly_field fields[] = {F_STR("by", front_user(call)->subject)};

    call_log(FLY_LOG_WARN, "node.removed", fields, FLY_ARRAY_COUNT(fields), call);
    n->leaves_for_good = true;
    n->keys.restart = false;
    rpc_call_reply(call, &reply.base);
}

static void leave(struct front *f, const struct front_request *in)
{
    const struct node *n = f->config.agent_user;
    const Fly__V1__LeaveRequest *q = in->message;
    struct node_id id;

    if (!node_id_parse(q->node, &id) || !node_id_equal(&id, &n->identity.credential.id)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false,
                        "`flyrpc members --json` shows each node's id and address",
                        "the request does not have the id of this node, %s", n->name);
        return;
    }
    detached_hand_over(f, in->call, stop_for_good);
}

static bool is_cleared(const struct front *f, uint32_t tag, const char *machine, bool retires)
{
    return machine[0] != '\0' &&
           (!retires || (ledger_flags(front_ledger(f), tag, machine) & LEDGER_OF_CLUSTER) == 0);
}

static const struct cordon_note not_cleaned = {
    .author = "flylight", .reason = "not cleaned: its peer was removed after a reservation"};

void node_cordon_dirty_machines(const struct node *n, uint32_t tag)
{
    struct catalog_machine m;

    for (uint64_t at = 0;
         n->front != NULL && n->tag != 0 && catalog_machine_next(n->catalog, tag, &at, &m);) {
        const bool is_used = m.memory_free_bytes < m.memory_bytes && m.care->state != CARE_DOWN;
        if (is_used && (m.care->clean_s != 0 || m.care->state != CARE_NONE)) {
            (void)cordons_begin(front_ledger(n->front), tag,
                                (struct ledger_machine){m.name, m.region, m.address}, not_cleaned,
                                host_now().wall_ms);
        }
    }
}

void node_cordon_unheard_machines(const struct node *n, uint32_t tag)
{
    static const struct cordon_note note = {
        .author = "flylight",
        .reason = "not cleaned: its peer was removed, and its use is unknown"};
    const struct cluster_file file = cluster_file_get(n->front);
    uint32_t slice = 0;

    for (size_t i = 0; catalog_slice_unheard(n->catalog, tag) && i < file.count; i++) {
        const struct inventory_machine *row = &file.rows[i];
        if (row->clean_s != 0 && catalog_machine_slices(n->catalog, row->name, &slice, 1) == 0) {
            (void)cordons_begin(front_ledger(n->front), tag, assign_identity(row), note,
                                host_now().wall_ms);
        }
    }
}

/* The slice cannot wait for a cleaning that may never succeed, so a cordon keeps the machine closed
 * wherever it appears next. */
static void abandon_cleanings(struct front *f, const struct slice_state *s, uint32_t slot,
                              struct owner_now now)
{
    const uint32_t tag = slice_totals(s)->tag;
    struct owner_call call = {.kind = OWNER_MACHINE,
                              .machine_change = OWNER_MACHINE_CARE,
                              .cookie = cookie_encode((struct cookie){.kind = COOKIE_QUIET}),
                              .care = &(struct care_step){.action = CARE_DECLARE}};

    (void)fly_copy_string(call.name, sizeof call.name, slice_machine_at(s, slot)->name);
    if (slice_care_at(s, slot)->phase != CARE_STOPPING &&
        cordons_begin(front_ledger(f), tag, assign_locate(front_ledger(f), s, slot), not_cleaned,
                      now.wall_ms)) {
        struct owner_call cordon = call;
        cordon.machine_change = OWNER_MACHINE_CORDON;
        router_call_here(f->config.router, tag, &cordon, now);
        router_call_here(f->config.router, tag, &call, now);
    }
}

/* Nobody waits for the answers, because the caller's next call reads the slice again. Returns the
 * number of machines that have yet to go. */
static uint32_t propose_clearing(struct front *f, const struct slice_state *s, bool retires,
                                 struct owner_now now)
{
    const uint64_t quiet = cookie_encode((struct cookie){.kind = COOKIE_QUIET});
    const uint32_t tag = slice_totals(s)->tag;
    uint32_t count = 0;
    uint32_t machines = 0;

    for (uint32_t slot = 0; slot < slice_record_slots(s) && count < CHANGES_MAX; slot++) {
        const struct slice_record *r = slice_record_at(s, slot);
        if (r->kind == RECORD_VM && r->state != VM_DESTROYED &&
            is_cleared(f, tag, slice_machine_at(s, r->machine)->name, retires) &&
            !PLATFORM_ASK(f->config.hooks, awaits_failover, f, r)) {
            const struct owner_call call = {.kind = OWNER_DESTROY, .cookie = quiet, .vm = r->vm};
            router_call_here(f->config.router, tag, &call, now);
            count++;
        }
    }
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        if (!is_cleared(f, tag, m->name, retires)) {
            continue;
        }
        machines++;
        if (m->cleanings > 0 && m->cleanings == m->vm_count && count < CHANGES_MAX) {
            abandon_cleanings(f, s, slot, now);
            count++;
        } else if (machine_is_unused(m) && count < CHANGES_MAX) {
            struct owner_call call = {
                .kind = OWNER_MACHINE, .machine_change = OWNER_MACHINE_REMOVE, .cookie = quiet};
            (void)fly_copy_string(call.name, sizeof call.name, m->name);
            router_call_here(f->config.router, tag, &call, now);
            count++;
        }
    }
    return machines;
}

/* Until then, the ledger may not know that a machine is of the cluster's file. */
static bool has_applied_retirement(const struct node *n, uint32_t tag)
{
    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        const struct stand_in_rows *rows = n->standbys[i].rows;
        if (rows != NULL && n->standbys[i].tag == tag) {
            return rows->reconcile.terms.retired && rows->reconcile.terms.current &&
                   (rows->applying.state == ROUNDS_PASS || rows->applying.state == ROUNDS_PAUSE);
        }
    }
    return false;
}

/* False: the call is refused here, if only for the moment. */
static bool retire(struct front *f, const struct front_request *in, uint32_t tag)
{
    const struct ledger_entry entry = {
        .kind = LEDGER_PEER_GONE, .slice = tag, .flags = LEDGER_RETIRED};
    char slice[SLICE_TEXT_SIZE];

    if (front_ledger_retirement(f, tag) == NULL) {
        if (key_home_require(f, in->call) == 0) {
            return false;
        }
        ledger_put(front_ledger(f), entry, in->now.wall_ms);
        slice_format(tag, slice);
        const struct fly_field fields[] = {F_STR("slice", slice), F_STR("by", in->user->subject)};
        call_log(FLY_LOG_INFO, "slice.retired", fields, FLY_ARRAY_COUNT(fields), in->call);
    }
    if (!has_applied_retirement(f->config.agent_user, tag)) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again",
                        "the leader of slice %06x has not confirmed the machines file yet", tag);
        return false;
    }
    return true;
}

static void clear_slice(struct front *f, const struct front_request *in)
{
    const Fly__V1__ClearSliceRequest *q = in->message;
    Fly__V1__ClearSliceReply reply = FLY__V1__CLEAR_SLICE_REPLY__INIT;
    uint32_t tag = 0;

    if (!slice_parse(q->slice, &tag)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "a slice id must be six hex digits, such as 0a1b2c");
        return;
    }
    struct owner *owner = router_owner(f->config.router, tag);
    const bool was_retired = front_ledger_retirement(f, tag) != NULL;
    if (tag == f->config.tag || directory_host(f->config.directory, tag) != NULL) {
        front_turn_away(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "use `flyrpc machines remove`", "the node of slice %06x is still a member",
                        tag);
    } else if (owner == NULL) {
        front_turn_away(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "`flyrpc cluster slice list` names the leader",
                        "this node does not lead slice %06x", tag);
    } else if (was_retired && !q->retire && !q->even_if_retired) {
        /* Another removal has retired the slice since this caller's survey. */
        front_turn_away(in->call, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NONE, false,
                        "repeat the removal", "slice %06x is retired, and keeps its allocations",
                        tag);
    } else if (!q->retire || retire(f, in, tag)) {
        if (!was_retired && !q->retire) {
            const struct ledger_entry gone = {.kind = LEDGER_PEER_GONE, .slice = tag};
            ledger_put(front_ledger(f), gone, in->now.wall_ms);
        }
        reply.machines = propose_clearing(f, owner_state(owner), q->retire, in->now);
        rpc_call_reply(in->call, &reply.base);
    }
}

const struct front_method removal_methods[] = {
    {&rpc_admin_leave, .scope = TOKEN_SCOPE_ADMIN, .handle = leave},
    {&rpc_admin_clear_slice, .scope = TOKEN_SCOPE_ADMIN, .handle = clear_slice},
    {.method = NULL},
};
