/*
 * front_restore - closes the machines that a restore adds, books them, and opens them again.
 *
 * Such a machine has a fence without an end (cordons.h). Only peers pass the ledger on, so another
 * edge forwards these calls.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/machines_file.rpc.h"
#include "node/admin/cordon_change.h"
#include "node/ledger/core/cordons.h"
#include "node/ledger/ledger_sync.h"
#include "node/server/forward.h"
#include "node/server/front_timers.h"
#include "node/server/pool.h"
#include "node/server/version_gate.h"
#include "node/slice/core/state/calendar.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/teams.h"
#include "proto/model/vmid.h"

enum { CLOSED_MAX = 1000, OPENED_MAX = 4096, FORWARD_MS = 10000, SAVE_MS = 5000, LOOK_MS = 5 };

static void refuse_busy(struct rpc_call *call, const char *text)
{
    front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again", "%s",
                 text);
}

static bool is_forwarded(const struct front_request *in)
{
    return ((const struct peer *)rpc_call_peer(in->call))->kind == PEER_NODE;
}

/* NULL: refused here. */
static const struct gate_peer *admin_of(struct front *f, const struct front_request *in,
                                        ProtobufCBinaryData token_hash)
{
    const struct gate_peer *admin =
        is_forwarded(in) ? front_presented(f, in->call, TOKEN_SCOPE_ADMIN, token_hash, in->now)
                         : in->user;

    return admin != NULL && front_may_be_in(in->call, admin, "") ? admin : NULL;
}

static void forward(struct front *f, const struct front_request *in, const struct gossip_member *to)
{
    const struct remote_call remote = {.to = to,
                                       .method = rpc_call_method(in->call),
                                       .request = in->message,
                                       .timeout_ms = FORWARD_MS};

    if (is_forwarded(in) || !front_forward(f, in->call, remote, front_relay)) {
        refuse_busy(in->call, "this edge reaches no peer that can make the change");
    }
}

static bool keeps_ledger(const struct gossip_member *m, const void *unused)
{
    (void)unused;
    return (m->meta.roles & NODE_ROLE_PEER) != 0 && directory_serves(m) && !m->meta.disk_failed;
}

/* False: the call is forwarded or refused. */
static bool changes_ledger_here(struct front *f, const struct front_request *in)
{
    if (f->config.tag == 0) {
        forward(f, in, directory_acting(f->config.directory, keeps_ledger, NULL));
    } else if (!front_cordons_idle(f)) {
        refuse_busy(in->call, "another cordon is in progress on that node");
    } else {
        return true;
    }
    return false;
}

/* --- the answer follows the peers' disks --- */

struct saving {
    struct front_timer timer;
    struct rpc_call *call;
    ProtobufCMessage *reply;
    int64_t until_ms;
};

static void await_copies(struct front *f, struct front_timer *timer)
{
    struct saving *s = FLY_CONTAINER(timer, struct saving, timer);
    const struct ledger_copies copies = front_ledger_copies(f);
    const bool is_over = f->stopping || host_now().boot_ms >= s->until_ms;
    const bool is_safe = copies.here && copies.majority;

    if (!is_over && !(is_safe && copies.living_peers)) {
        front_timer_set(f, timer, LOOK_MS, await_copies);
        return;
    }
    if (front_cordons_idle(f)) {
        front_ledger_await_copies(f, false);
    }
    if (is_safe) {
        rpc_call_reply(s->call, s->reply);
    } else {
        refuse_busy(s->call, "too few peers have stored the change");
    }
    message_free(s->reply);
    free(s);
}

static void reply_when_stored(struct front *f, const struct front_request *in,
                              const ProtobufCMessage *reply)
{
    struct saving *s = malloc(sizeof *s);

    FLY_CHECK(s != NULL);
    *s = (struct saving){
        .call = in->call, .reply = message_copy(reply), .until_ms = in->now.boot_ms + SAVE_MS};
    front_ledger_await_copies(f, true);
    front_timer_set(f, &s->timer, LOOK_MS, await_copies);
}

/* --- closing and opening --- */

static bool is_valid(const Fly__V1__MachineClosure *c)
{
    return fly_name_ok(c->name) && strlen(c->region) < FLY_REGION_SIZE &&
           strlen(c->address) < FLY_MACHINE_ADDRESS_SIZE && cordon_reason_ok(c->closed_reason) &&
           cordon_reason_ok(c->cordon_reason) && cordon_reason_ok(c->cordoned_by) &&
           strlen(c->cordoned_by) < CORDON_AUTHOR_SIZE;
}

/* False: the ledger is full. */
static bool close_machine(const struct front *f, const Fly__V1__MachineClosure *c, int64_t wall_ms)
{
    const struct ledger_machine machine = {c->name, c->region, c->address};
    const struct cordon_note note = {c->cordoned_by, c->cordon_reason};
    struct catalog_machine existing;

    return catalog_machine_lookup(f->config.catalog, c->name, &existing) != 0 ||
           ((!c->cordoned ||
             cordons_begin(front_ledger(f), f->config.tag, machine, note, wall_ms)) &&
            (c->closed_reason[0] == '\0' ||
             cordons_begin_restored(front_ledger(f), machine, c->closed_reason, wall_ms)));
}

static void close_restored(struct front *f, const struct front_request *in)
{
    const Fly__V1__CloseRestoredRequest *q = in->message;
    const Fly__V1__CloseRestoredReply reply = FLY__V1__CLOSE_RESTORED_REPLY__INIT;
    bool good = q->n_machines <= CLOSED_MAX;

    if (admin_of(f, in, q->token_hash) == NULL ||
        !front_requires(f, in->call, CHANGE_RESTORED_MACHINES)) {
        return;
    }
    for (size_t i = 0; good && i < q->n_machines; i++) {
        good = is_valid(q->machines[i]);
    }
    if (!good) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "a call closes at most %d machines with valid names, and %s",
                        CLOSED_MAX, CORDON_REASON_RULE);
        return;
    }
    if (!changes_ledger_here(f, in)) {
        return;
    }
    for (size_t i = 0; good && i < q->n_machines; i++) {
        good = close_machine(f, q->machines[i], in->now.wall_ms);
    }
    if (good) {
        reply_when_stored(f, in, &reply.base);
    } else {
        refuse_busy(in->call, "this node cannot record any further cordon");
    }
}

struct opening {
    const struct front *f;
    Fly__V1__OpenRestoredReply reply;
    struct pool pool;
};

/* The machine's leader marks it for a cleaning only while it is closed. */
static void choose_for_opening(struct opening *o, const struct ledger_entry *fence)
{
    struct catalog_machine m;

    if (fence == NULL || !cordons_is_of_restore(fence)) {
        return;
    }
    if (catalog_machine_lookup(o->f->config.catalog, fence->machine.name, &m) == 0 ||
        (m.care->clean_s != 0 && m.care->state != CARE_CLEANING)) {
        o->reply.waiting++;
    } else if (o->reply.n_machines == OPENED_MAX) {
        o->reply.more = true;
    } else {
        o->reply.machines[o->reply.n_machines++] = pool_text(&o->pool, fence->machine.name);
    }
}

static void open_restored(struct front *f, const struct front_request *in)
{
    const Fly__V1__OpenRestoredRequest *q = in->message;
    const struct gate_peer *admin = admin_of(f, in, q->token_hash);
    struct opening o = {.f = f, .reply = FLY__V1__OPEN_RESTORED_REPLY__INIT};
    struct ledger *l = front_ledger(f);

    if (admin == NULL || !changes_ledger_here(f, in)) {
        return;
    }
    o.reply.machines = (char **)pool_take(&o.pool, OPENED_MAX, sizeof(char *));
    for (size_t i = 0; i < q->n_machines; i++) {
        choose_for_opening(&o, ledger_find(l, LEDGER_FENCE, CORDONS_RESTORE_SLICE, q->machines[i]));
    }
    for (const struct ledger_entry *e = q->n_machines == 0 ? ledger_after(l, 0) : NULL; e != NULL;
         e = ledger_next(l, e)) {
        choose_for_opening(&o, e);
    }
    for (size_t i = 0; i < o.reply.n_machines; i++) {
        cordons_end_restored(l, o.reply.machines[i], in->now.wall_ms);
    }
    if (o.reply.n_machines > 0) {
        fly_log_info("machines.uncordoned", F_U64("count", o.reply.n_machines),
                     F_STR("first", o.reply.machines[0]), F_STR("by", admin->subject));
    }
    reply_when_stored(f, in, &o.reply.base);
    pool_free(&o.pool);
}

/* --- bookings --- */

static void reply_booked(struct rpc_call *call, uint64_t vm)
{
    Fly__V1__RestoreBookingReply reply = FLY__V1__RESTORE_BOOKING_REPLY__INIT;
    char id[VMID_TEXT_SIZE];

    vmid_format(vm, id);
    reply.vm = id;
    rpc_call_reply(call, &reply.base);
}

static void answer_booking(struct front *f, struct rpc_call *call, const struct owner_answer *a,
                           struct owner_now now)
{
    (void)f;
    (void)now;
    if (a->code == OWNER_VM) {
        reply_booked(call, a->vm.id);
    } else if (a->code == OWNER_ELSEWHERE) {
        front_refuse(call, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_BOOKED, false, NULL,
                     "the machine is not free at that time");
    } else {
        refuse_busy(call, a->text != NULL ? a->text : "the slice's owner did not confirm it");
    }
}

/* 0: an earlier call has not made it. A start in the past has moved, so only the end tells. */
static uint64_t find_booking(const struct slice_state *s, uint32_t slot, const Fly__V1__Vm *wanted)
{
    const struct booking *b = NULL;

    for (uint32_t i = 0; (b = slice_booking_at(s, slot, i)) != NULL; i++) {
        if (b->until_s == wanted->ends_at_ms / 1000 &&
            strcmp(slice_record_at(s, slice_vm_find(s, b->vm))->subject, wanted->subject) == 0) {
            return b->vm;
        }
    }
    return 0;
}

/* False: the booking is invalid. */
static bool describe_booking(const Fly__V1__Vm *b, int64_t wall_ms, struct owner_call *out)
{
    const int64_t from_ms = b->starts_at_ms > wall_ms ? b->starts_at_ms : wall_ms;

    if (b->starts_at_ms < 1000 || b->ends_at_ms / 1000 <= from_ms / 1000 ||
        b->ends_at_ms / 1000 > UINT32_MAX) {
        return false;
    }
    out->terms =
        (struct vm_terms){.whole = true,
                          .reserved = true,
                          /* It is as full as it can have been. */
                          .calendar = b->maintenance ? CALENDAR_MAINTENANCE : CALENDAR_ADMIN,
                          .starts_s = (uint32_t)(b->starts_at_ms / 1000),
                          .until_s = (uint32_t)(b->ends_at_ms / 1000)};
    out->ttl_s = (uint32_t)(b->ends_at_ms / 1000 - from_ms / 1000);
    return b->subject[0] != '\0' && cordon_reason_ok(b->subject) && fly_name_ok(b->machine) &&
           (b->name[0] == '\0' || fly_name_ok(b->name)) &&
           (b->labels[0] == '\0' || labels_ok(b->labels)) &&
           fly_copy_string(out->subject, sizeof out->subject, b->subject) &&
           fly_copy_string(out->machine, sizeof out->machine, b->machine) &&
           fly_copy_string(out->name, sizeof out->name, b->name) &&
           fly_copy_string(out->labels, sizeof out->labels, b->labels);
}

static void book_here(struct front *f, const struct front_request *in, uint32_t slice,
                      struct owner_call *call)
{
    const Fly__V1__Vm *wanted = ((const Fly__V1__RestoreBookingRequest *)in->message)->booking;
    const struct slice_state *s = owner_state(router_owner(f->config.router, slice));
    const uint32_t slot = slice_machine_find(s, call->machine);
    const uint64_t random = fly_rng_next(&f->rng);
    const uint64_t earlier = slot != SLICE_NONE ? find_booking(s, slot, wanted) : 0;
    const struct ledger *l = front_ledger(f);

    if (earlier != 0) {
        reply_booked(in->call, earlier);
    } else if (slot == SLICE_NONE || (ledger_flags(l, slice, call->machine) & LEDGER_BID) != 0) {
        refuse_busy(in->call, "a peer is adding the machine");
    } else if (!cordons_await_opening(l, slice, call->machine)) {
        front_refuse(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, NULL,
                     "no restore has closed %s", call->machine);
    } else if ((call->cookie = front_slot_take(&f->directs, in->call)) == 0) {
        front_refuse_overloaded(in->call, "bookings");
    } else {
        memcpy(call->region, slice_machine_at(s, slot)->region, sizeof call->region);
        key_mint(&call->key, slice, (uint32_t)(in->now.wall_ms / 1000), (const uint8_t *)&random);
        router_call_here(f->config.router, slice, call, in->now);
    }
}

static void restore_booking(struct front *f, const struct front_request *in)
{
    const Fly__V1__RestoreBookingRequest *q = in->message;
    const struct gate_peer *admin = admin_of(f, in, q->token_hash);
    struct owner_call call = {.kind = OWNER_OPEN, .purpose = PURPOSE_VM, .commit = true};
    struct catalog_machine m;

    if (admin == NULL || !front_requires(f, in->call, CHANGE_LONG_CALENDARS)) {
        return;
    }
    if (q->booking == NULL || !describe_booking(q->booking, in->now.wall_ms, &call)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL,
                        "a booking needs a user, a machine, a start, and an end in the future");
        return;
    }
    (void)fly_copy_string(call.by, sizeof call.by, admin->subject);
    (void)fly_copy_string(call.teams, sizeof call.teams, TEAMS_ALL); /* it was accepted before */
    const uint32_t slice = catalog_machine_lookup(f->config.catalog, call.machine, &m);
    if (slice == 0) {
        refuse_busy(in->call, "no peer has added the machine yet");
    } else if (router_owner(f->config.router, slice) != NULL) {
        book_here(f, in, slice, &call);
    } else {
        forward(f, in, directory_leader(f->config.directory, slice));
    }
}

const struct front_method restore_methods[] = {
    {&rpc_machines_file_close_restored, .scope = TOKEN_SCOPE_ADMIN, .roles = NODE_ROLE_EDGE,
     .handle = close_restored},
    {&rpc_machines_file_open_restored, .scope = TOKEN_SCOPE_ADMIN, .roles = NODE_ROLE_EDGE,
     .handle = open_restored},
    {&rpc_machines_file_restore_booking, .scope = TOKEN_SCOPE_ADMIN, .roles = NODE_ROLE_EDGE,
     .unmetered = true, .answer = answer_booking, .handle = restore_booking},
    {.method = NULL},
};
