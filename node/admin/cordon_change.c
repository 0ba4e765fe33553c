#include "node/admin/cordon_change.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.pb-c.h"
#include "node/admin/feature_state.h"
#include "node/admin/row_status.h"
#include "node/ledger/core/cordons.h"
#include "node/ledger/ledger_sync.h"
#include "node/ledger/retired.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "node/slice/bids.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"

enum {
    AT_ONCE_MAX = 4096, /* machines of one call, for which every node writes its whole ledger */
    BATCH_MAX = 512,    /* of these, so many wait for the log at once */
    SAVE_LOOK_MS = 5,
    SAVE_MS = 5000,
    COPIES_MS = 2000, /* a peer that seems alive delays a change for at most so long */
};

struct name {
    char text[FLY_NAME_SIZE];
};

struct front_cordons {
    struct rpc_call *call; /* under way; NULL: none */
    uint32_t slice;
    bool cordon;
    struct name machine; /* "": the whole peer */
    bool spares_cluster_file;
    char author[CORDON_AUTHOR_SIZE];
    char reason[CORDON_REASON_SIZE];
    bool needs_majority; /* another leader could open one of the machines */
    bool is_of_bid;      /* another slice may have the named machine open */
    struct name closed;  /* the named machine, if its row keeps it cordoned */
    bool is_retired;     /* … or the retirement of its slice does */
    bool logs_all;       /* also machines that are cordoned already, since there is a reason */
    bool proposed;       /* the log decides; else the disks are awaited */
    int64_t began_ms;
    struct name changed[AT_ONCE_MAX];
    bool was_so[AT_ONCE_MAX]; /* only the history gets the new reason */
    uint32_t changed_count;
    uint32_t sent_count; /* of these, to the log */
    bool more;
    struct name kept[AT_ONCE_MAX]; /* machines that stay cordoned, although their peer opens */
    uint32_t kept_count;           /* may exceed the array */
};

void front_cordons_create(struct front *f)
{
    admin_state(f)->cordons = calloc(1, sizeof *admin_state(f)->cordons);
    FLY_CHECK(admin_state(f)->cordons != NULL);
}

void front_cordons_destroy(struct front *f)
{
    free(admin_state(f)->cordons);
}

bool front_cordons_idle(const struct front *f)
{
    return admin_state(f)->cordons->call == NULL;
}

static void finish(struct front_cordons *c)
{
    Fly__V1__CordonReply reply = FLY__V1__CORDON_REPLY__INIT;
    char *machines[AT_ONCE_MAX];
    char *kept[AT_ONCE_MAX];

    if (c->closed.text[0] != '\0' && c->is_retired) {
        front_refuse(c->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_CORDONED, false,
                     "the machine opens by itself once its VMs have ended",
                     "%s stays cordoned while it has VMs, because its peer was removed",
                     c->closed.text);
        c->call = NULL;
        return;
    }
    if (c->closed.text[0] != '\0') {
        front_refuse(
            c->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_CORDONED, false,
            "correct the machines file, and the machine opens by itself",
            "%s stays cordoned, because its row is unavailable, deleted, or too small for its VMs",
            c->closed.text);
        c->call = NULL;
        return;
    }
    for (uint32_t i = 0; i < c->changed_count; i++) {
        if (!c->was_so[i]) {
            machines[reply.n_machines++] = c->changed[i].text;
        }
    }
    reply.machines = machines;
    for (; reply.n_still_cordoned < c->kept_count && reply.n_still_cordoned < AT_ONCE_MAX;
         reply.n_still_cordoned++) {
        kept[reply.n_still_cordoned] = c->kept[reply.n_still_cordoned].text;
    }
    reply.still_cordoned = kept;
    reply.still_cordoned_count = c->kept_count;
    reply.machine = c->machine.text;
    reply.slice = c->machine.text[0] == '\0' ? c->slice : 0;
    reply.more = c->more;
    rpc_call_reply(c->call, &reply.base);
    c->call = NULL;
}

static void fail(const struct front *f, const char *text)
{
    struct front_cordons *c = admin_state(f)->cordons;

    front_refuse(c->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_JOURNAL, true,
                 "the request is safe to retry", "%s: %s", f->config.node_name, text);
    c->call = NULL;
}

static bool is_covered(const struct front *f, uint32_t slice, const char *machine)
{
    return cordons_cover(front_ledger(f), slice, ledger_locate(front_ledger(f), slice, machine));
}

static bool is_bidding(const struct front *f, uint32_t slice)
{
    struct catalog_slice_state own = {.bidding = false};

    (void)catalog_slice_read(f->config.catalog, slice, &own);
    return own.bidding;
}

/* Whether another slice has or may have this machine, so that opening it could overbook it. */
static bool is_contested(const struct front *f, uint32_t slice, const char *machine, bool cordoned)
{
    return (ledger_flags(front_ledger(f), slice, machine) & LEDGER_BID) != 0 ||
           (cordoned && (row_status_has_rival(f, slice, machine) ||
                         (is_bidding(f, slice) && !is_covered(f, slice, machine))));
}

/* An admin who names a machine overrules the status in its peer's own file. */
static bool is_closed_by_row(const struct front *f, uint32_t slice, const char *machine,
                             bool is_named)
{
    const uint32_t flags = ledger_flags(front_ledger(f), slice, machine);

    return (flags & LEDGER_CLOSED) != 0 && (!is_named || (flags & LEDGER_UNAVAILABLE) == 0);
}

Fly__V1__CordonKeeper front_cordon_keeper(const struct front *f, uint32_t slice,
                                          const char *machine)
{
    return is_contested(f, slice, machine, true) ? FLY__V1__CORDON_KEEPER__CORDON_KEEPER_OTHER_SLICE
           : is_closed_by_row(f, slice, machine, true) ? FLY__V1__CORDON_KEEPER__CORDON_KEEPER_ROW
           : front_ledger_is_retired(f, slice) ? FLY__V1__CORDON_KEEPER__CORDON_KEEPER_REMOVED_PEER
                                               : FLY__V1__CORDON_KEEPER__CORDON_KEEPER_NONE;
}

static struct cordon_note note_of(const struct front *f)
{
    const struct front_cordons *c = admin_state(f)->cordons;

    return (struct cordon_note){c->author, c->reason};
}

static void note_change(struct front_cordons *c, const struct slice_machine *m)
{
    c->was_so[c->changed_count] = m->cordoned == c->cordon;
    (void)fly_copy_string(c->changed[c->changed_count++].text, FLY_NAME_SIZE, m->name);
}

/* False: the ledger is full. */
static bool close_machine(const struct front *f, const struct slice_machine *m, int64_t wall_ms)
{
    struct front_cordons *c = admin_state(f)->cordons;
    struct ledger *l = front_ledger(f);

    if (!m->cordoned || c->logs_all) {
        note_change(c, m);
    }
    c->needs_majority |=
        (ledger_flags(l, c->slice, m->name) & LEDGER_OF_CLUSTER) != 0 && host_shares(f->host);
    const bool is_bid = bids_mark(l, c->slice, m, is_bidding(f, c->slice));
    if (c->machine.text[0] == '\0') {
        return cordons_begin_with_peer(l, c->slice, m->name, wall_ms);
    }
    c->is_of_bid = is_bid;
    const struct slice_state *s = owner_state(router_owner(f->config.router, c->slice));
    return cordons_begin(l, c->slice, assign_locate(l, s, slice_machine_find(s, m->name)),
                         note_of(f), wall_ms);
}

static void open_machine(const struct front *f, const struct slice_machine *m, const char *peer,
                         int64_t wall_ms)
{
    struct front_cordons *c = admin_state(f)->cordons;
    struct ledger *l = front_ledger(f);
    const bool whole_peer = c->machine.text[0] == '\0';
    const bool closed = is_closed_by_row(f, c->slice, m->name, !whole_peer);
    /* node/slice/bids.h opens such a machine later. */
    const bool waits = closed || is_contested(f, c->slice, m->name, m->cordoned) ||
                       front_ledger_is_retired(f, c->slice);

    /* A command cannot name a machine apart from the peer whose name it has. */
    if (!whole_peer || strcmp(m->name, peer) == 0) {
        cordons_end(l, c->slice, m->name, c->author, wall_ms);
    } else {
        cordons_end_with_peer(l, c->slice, m->name, c->author, wall_ms);
    }
    c->is_retired = !closed && front_ledger_is_retired(f, c->slice);
    if (!whole_peer && (closed || c->is_retired)) {
        (void)fly_copy_string(c->closed.text, FLY_NAME_SIZE, m->name);
    }
    if (m->cordoned && !waits && !is_covered(f, c->slice, m->name)) {
        note_change(c, m);
    } else if (m->cordoned && whole_peer && c->kept_count++ < AT_ONCE_MAX) {
        (void)fly_copy_string(c->kept[c->kept_count - 1].text, FLY_NAME_SIZE, m->name);
    }
}

/* Records the decision about one machine, and whether the log has to change. False: the ledger is
 * full. */
static bool choose_machine(const struct front *f, const struct slice_machine *m, const char *peer,
                           int64_t wall_ms)
{
    if (admin_state(f)->cordons->cordon) {
        return close_machine(f, m, wall_ms);
    }
    open_machine(f, m, peer, wall_ms);
    return true;
}

static bool is_spared(const struct front *f, const struct slice_machine *m)
{
    const struct front_cordons *c = admin_state(f)->cordons;

    return c->spares_cluster_file &&
           (ledger_flags(front_ledger(f), c->slice, m->name) & LEDGER_OF_CLUSTER) != 0;
}

static bool choose(const struct front *f, const struct slice_state *s, int64_t wall_ms)
{
    struct front_cordons *c = admin_state(f)->cordons;
    const struct absence peer = absence_of(f, c->slice);
    bool good = true;

    /* Further calls could not tell which machines have got the reason. */
    c->logs_all = c->reason[0] != '\0' &&
                  (c->machine.text[0] != '\0' || slice_totals(s)->machines <= AT_ONCE_MAX);
    if (c->machine.text[0] != '\0') {
        return choose_machine(f, slice_machine_at(s, slice_machine_find(s, c->machine.text)),
                              peer.node, wall_ms);
    }
    for (uint32_t slot = 0; good && !c->more && slot < slice_machine_slots(s); slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        if (m->name[0] != '\0' && !is_spared(f, m)) {
            c->more = c->changed_count == AT_ONCE_MAX;
            good = c->more || choose_machine(f, m, peer.node, wall_ms);
        }
    }
    if (c->cordon && !c->spares_cluster_file) {
        cordons_begin_peer(front_ledger(f), c->slice, note_of(f), wall_ms);
    } else if (!c->cordon && !c->more) {
        cordons_end_peer(front_ledger(f), c->slice, wall_ms);
    }
    return good;
}

/* Why the change cannot begin now; NULL: it can. */
static const char *obstacle(const struct front *f, uint32_t slice, const char *machine)
{
    struct owner *owner = router_owner(f->config.router, slice);

    if (admin_state(f)->cordons->call != NULL) {
        return "another cordon is in progress on that node";
    }
    if (owner == NULL || owner_quarantined(owner) != NULL ||
        (slice != f->config.tag && !front_ledger_stands_in(f, slice))) {
        return "the slice of these machines is unavailable";
    }
    return machine[0] != '\0' && slice_machine_find(owner_state(owner), machine) == SLICE_NONE
               ? "the machine has just left its slice"
               : NULL;
}

void front_cordons_begin(struct front *f, const struct front_request *in, struct cordon_order order)
{
    struct front_cordons *c = admin_state(f)->cordons;
    const uint32_t slice = order.slice;
    const char *machine = order.machine;
    const char *why = obstacle(f, slice, machine);

    if (why != NULL) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again",
                        "%s: %s", absence_of(f, slice).who, why);
        return;
    }
    const struct slice_state *s = owner_state(router_owner(f->config.router, slice));
    const uint32_t slot = slice_machine_find(s, machine);
    if (!order.cordon && slot != SLICE_NONE &&
        is_contested(f, slice, machine, slice_machine_at(s, slot)->cordoned)) {
        front_turn_away(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_CORDONED, false,
                        "`flyrpc doctor` says what the machine waits for",
                        "another slice may use %s too, so it stays cordoned", machine);
        return;
    }
    if (!order.cordon && slot != SLICE_NONE && slice_machine_at(s, slot)->clean_s != 0 &&
        slice_machine_at(s, slot)->vm_count == 0 &&
        cordons_await_opening(front_ledger(f), slice, machine)) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again",
                        "the restored machine %s is not marked for its cleaning yet", machine);
        return;
    }
    *c = (struct front_cordons){
        .call = in->call, .slice = slice, .cordon = order.cordon, .began_ms = in->now.boot_ms};
    c->spares_cluster_file = order.cordon && order.spares_cluster_file;
    (void)fly_copy_string(c->machine.text, sizeof c->machine.text, machine);
    (void)fly_copy_string(c->author, sizeof c->author, order.note.author);
    (void)fly_copy_string(c->reason, sizeof c->reason, order.note.reason);
    if (choose(f, s, in->now.wall_ms)) {
        front_ledger_await_copies(f, true);
    } else {
        fail(f, "this node cannot record any further cordon");
    }
}

/* Whether a pass over the machines has logged this new cordon meanwhile, with its note. */
static bool is_logged(const struct front *f, uint32_t index)
{
    const struct front_cordons *c = admin_state(f)->cordons;
    const struct slice_state *s = owner_state(router_owner(f->config.router, c->slice));
    const uint32_t slot = slice_machine_find(s, c->changed[index].text);

    return !c->was_so[index] && slice_machine_at(s, slot)->cordoned;
}

/* A batch goes into the log together; the last one's answer is that of all. */
static void propose(struct front *f, struct owner_now now)
{
    struct front_cordons *c = admin_state(f)->cordons;
    const uint64_t quiet = cookie_encode((struct cookie){.kind = COOKIE_QUIET});
    const struct cordon_note note = note_of(f);
    const uint64_t last = front_slot_take(&f->directs, c->call);

    if (last == 0) {
        fail(f, "too many calls are in progress on this node");
        return;
    }
    c->proposed = true;
    const uint32_t first = c->sent_count;
    c->sent_count = c->changed_count - first > BATCH_MAX ? first + BATCH_MAX : c->changed_count;
    for (uint32_t i = first; i < c->sent_count; i++) {
        struct owner_call call = {.kind = OWNER_MACHINE,
                                  .machine_change =
                                      c->cordon ? OWNER_MACHINE_CORDON : OWNER_MACHINE_UNCORDON,
                                  .cookie = i + 1 < c->sent_count ? quiet : last};
        memcpy(call.name, c->changed[i].text, sizeof call.name);
        (void)fly_copy_string(call.subject, sizeof call.subject, note.author);
        call.note = is_logged(f, i) ? "" : note.reason;
        router_call_here(f->config.router, c->slice, &call, now);
    }
}

void front_cordons_tick(struct front *f, struct owner_now now)
{
    struct front_cordons *c = admin_state(f)->cordons;

    if (c->call == NULL || c->proposed) {
        return;
    }
    const struct ledger_copies copies = front_ledger_copies(f);
    const bool has_begun = c->sent_count > 0;
    const bool is_safe = has_begun || (copies.here && (copies.majority || !c->needs_majority));
    const enum bids_rival rival =
        c->is_of_bid && !has_begun
            ? bids_find_rival(front_ledger(f), f->config.catalog, c->slice, c->machine.text)
            : BIDS_NO_RIVAL;
    const int64_t patience_ms = !is_safe || rival == BIDS_RIVAL_MAY_BE_OPEN      ? SAVE_MS
                                : !copies.living_peers || rival != BIDS_NO_RIVAL ? COPIES_MS
                                                                                 : 0;
    if (!has_begun && now.boot_ms - c->began_ms < patience_ms) {
        return;
    }
    front_ledger_await_copies(f, false);
    if (!is_safe) {
        fail(f,
             copies.here
                 ? "the cordon is in effect, but too few peers have stored it to survive a takeover"
                 : "cannot write the change to this node's disk");
    } else if (rival == BIDS_RIVAL_MAY_BE_OPEN) {
        fail(f, "the cordon is stored, but another slice may still have the machine open");
    } else if (c->changed_count > 0 && router_owner(f->config.router, c->slice) == NULL) {
        fail(f, "the slice of these machines is unavailable");
    } else if (c->changed_count == 0) {
        finish(c);
    } else {
        propose(f, now);
    }
}

int64_t front_cordons_deadline(const struct front *f)
{
    return admin_state(f)->cordons->call != NULL && !admin_state(f)->cordons->proposed
               ? host_now().boot_ms + SAVE_LOOK_MS
               : INT64_MAX;
}

void front_cordons_abandon(struct front *f)
{
    if (admin_state(f)->cordons->call != NULL && !admin_state(f)->cordons->proposed) {
        fail(f, "the node is stopping");
    }
}

void front_cordons_answer(struct front *f, struct rpc_call *call, const struct owner_answer *answer,
                          struct owner_now now)
{
    struct front_cordons *c = admin_state(f)->cordons;

    (void)now;
    FLY_CHECK(call == c->call);
    /* The ledger has the decision for a machine that has moved on meanwhile. */
    const bool done = answer->code == OWNER_DONE_OK || answer->code == OWNER_NOT_FOUND;
    if (done && c->sent_count < c->changed_count) {
        c->proposed = false;
    } else if (done) {
        fly_log_info(c->cordon ? "machines.cordoned" : "machines.uncordoned",
                     F_U64("count", c->changed_count), F_STR("first", c->changed[0].text),
                     F_STR("by", c->author));
        finish(c);
    } else {
        fail(f, answer->text != NULL ? answer->text : "cannot write the change to the slice's log");
    }
}
