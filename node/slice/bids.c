#include "node/slice/bids.h"

#include <string.h>

#include "node/inventory/assign.h"
#include "node/ledger/core/cordons.h"
#include "node/ledger/core/row_identity.h"
#include "node/slice/cookie.h"
#include "node/slice/core/state/calendar.h"
#include "node/slice/credit.h"
#include "proto/base/bytes.h"
#include "proto/base/log.h"

enum { LOOKS_MAX = 4096 }; /* in one tick of the event loop */

/* What the last review of a machine has found. */
enum review { REVIEW_DUE, REVIEW_OPEN, REVIEW_CORDONED };

struct aliases {
    struct duplicate_alias all[DUPLICATE_ALIASES_MAX];
    uint32_t count;
};

static void add_alias(void *user, const struct ledger_entry *e, enum row_relation relation)
{
    struct aliases *a = user;

    if (relation == ROW_RENAMED && a->count < DUPLICATE_ALIASES_MAX) {
        a->all[a->count++] = (struct duplicate_alias){e->slice, e->machine.name};
    }
}

static enum duplicate_action decide(struct bids_pass *pass, const struct reconcile *r,
                                    struct ledger_machine identity, struct duplicate_machine m,
                                    bool may_stay_away)
{
    struct aliases aliases = {.count = 0};
    struct ledger_entry own = row_entry(r->terms.ledger, r->slice, identity);

    if (!m.present) {
        own.flags &= ~(uint32_t)LEDGER_ESTABLISHED;
    }
    row_search(r->terms.ledger, &own, add_alias, &aliases);
    m.aliases = aliases.all;
    m.alias_count = aliases.count;
    const struct duplicate_verdict verdict = duplicate_decide(&pass->view, &m);

    if (may_stay_away && verdict.rival != 0) {
        return verdict.action;
    }
    pass->pending |= verdict.action != DUPLICATE_KEEP || verdict.rival != 0 || m.dropped;
    if (verdict.action == DUPLICATE_WAIT) {
        pass->waiting.unanswered += verdict.rival == 0;
        if (pass->waiting.count++ == 0) {
            (void)fly_copy_string(pass->waiting.name, sizeof pass->waiting.name, m.name);
            pass->waiting.rival = verdict.rival;
        }
    }
    return verdict.action;
}

struct twin_search {
    const struct ledger *ledger;
    struct ledger_entry own;
};

static bool is_twin(const void *user, uint32_t slice, const struct catalog_machine *m)
{
    const struct twin_search *search = user;
    const struct ledger_entry theirs =
        row_entry(search->ledger, slice, (struct ledger_machine){m->name, m->region, m->address});

    return slice != search->own.slice && row_identify(&search->own, &theirs) == ROW_RENAMED;
}

/* A new leader's ledger may lack an address that the former leader has logged. Without the ledger's
 * flags, such a twin may be an established one, so it only keeps this machine from opening. */
static bool has_logged_twin(const struct bids_pass *pass, const struct reconcile *r, uint32_t slot)
{
    const struct ledger *l = r->terms.ledger;
    const struct twin_search search = {
        l, row_entry(l, r->slice, assign_locate(l, reconcile_state(r), slot))};

    return catalog_search_address(pass->view.catalog, search.own.machine.address, is_twin, &search);
}

/* Whether the machine goes to another peer once it is empty. A machine of the cluster's file stays
 * while a slice is silent, because no peer could add it then. */
static bool leaves(const struct bids_pass *pass, const struct inventory_machine *row)
{
    return row != NULL && row->elsewhere && !row->unsized &&
           (row->source != INVENTORY_CLUSTER ||
            (pass->view.heard && moves_allow(&pass->moves, row)));
}

/* The machine's VMs have kept it from taking its row's name, size or peer, and may end at any time.
 */
static void review_delays(struct bids_pass *pass, const struct reconcile *r, uint32_t slot)
{
    const struct slice_machine *there = slice_machine_at(reconcile_state(r), slot);
    const struct inventory_machine *row = reconcile_row(r, slot);

    if (row == NULL || r->places[slot] == r->inventory->host) {
        return;
    }
    const bool renamed = strcmp(row->name, there->name) != 0;
    const bool exceeded = r->marks[slot] == RECONCILE_EXCEEDED;
    pass->pending |= renamed || exceeded || row->elsewhere;
    pass->needs_round |= renamed && machine_is_unused(there) && pass->view.heard;
    pass->needs_round |= exceeded && there->cores_used <= row->cores &&
                         there->memory_used_bytes <= row->memory_bytes &&
                         reconcile_devices_fit(r, slot);
}

/* Such bookings stay for a day in case the clock was wrong, but must not hold their machine back.
 * A later pass finds the machine unused. */
static void drop_missed_bookings(const struct reconcile *r, uint32_t slot, struct owner_now now)
{
    const struct slice_machine *m = slice_machine_at(reconcile_state(r), slot);
    struct owner_call call = {.kind = OWNER_DESTROY,
                              .cookie = cookie_encode((struct cookie){.kind = COOKIE_QUIET})};

    for (uint32_t i = m->vm_count == 0 && m->booked_s == 0 ? m->bookings : 0; i-- > 0;) {
        const struct booking *b = slice_booking_at(reconcile_state(r), slot, i);
        if (b != NULL && b->missed) {
            call.vm = b->vm;
            r->access.call(r->access.user, &call, now);
        }
    }
}

/* The cleaning can be leased only once an admin has opened the machine. It counts like a VM, so a
 * bid that another slice may still win gets none. */
static void soil_if_restored(const struct reconcile *r, uint32_t slot, struct owner_now now)
{
    const struct slice_machine *m = slice_machine_at(reconcile_state(r), slot);

    if (m->cordoned && m->clean_s != 0 && m->vm_count == 0 &&
        cordons_await_opening(r->terms.ledger, r->slice, m->name)) {
        const struct care_step soil = {.action = CARE_SOIL};
        struct owner_call call = {.kind = OWNER_MACHINE,
                                  .machine_change = OWNER_MACHINE_CARE,
                                  .cookie = cookie_encode((struct cookie){.kind = COOKIE_QUIET}),
                                  .care = &soil};
        memcpy(call.name, m->name, sizeof call.name);
        r->access.call(r->access.user, &call, now);
    }
}

/* Only the event of a cordon tells the owners of bookings, so a deletion repeats an earlier one. */
static void note_closure(struct reconcile *r, uint32_t slot, bool is_covered, struct owner_now now)
{
    const struct slice_machine *m = slice_machine_at(reconcile_state(r), slot);
    const enum reconcile_mark mark = r->marks[slot];

    if (m->cordoned && m->booked_s != 0 && credit_is_new_deletion(r, slot)) {
        reconcile_change(r, slot, OWNER_MACHINE_CORDON, now);
    }
    credit_note_closure(r, slot,
                        mark == RECONCILE_DELETED ? CLOSURE_DELETION
                        : is_covered              ? CLOSURE_LEDGER
                        : reconcile_closes(mark)  ? CLOSURE_ROW
                                                  : CLOSURE_UNKNOWN);
}

static void review_slot(struct bids_pass *pass, struct reconcile *r, uint32_t slot,
                        struct owner_now now)
{
    const struct slice_machine *there = slice_machine_at(reconcile_state(r), slot);

    if (there->name[0] == '\0') {
        return;
    }
    const enum reconcile_mark mark = r->marks[slot];
    const struct ledger_machine identity = ledger_locate(r->terms.ledger, r->slice, there->name);
    const uint32_t flags = ledger_flags(r->terms.ledger, r->slice, there->name);
    const bool was_open = (flags & LEDGER_WAS_OPEN) != 0;
    /* The round has cordoned such a machine, so it is open only if an admin has opened it. */
    const bool may_stay_open = mark == RECONCILE_UNAVAILABLE && (flags & LEDGER_UNAVAILABLE) != 0;
    const bool is_covered = cordons_cover(r->terms.ledger, r->slice, identity);
    const bool must_close =
        (reconcile_closes(mark) && !may_stay_open) || r->terms.retired || is_covered;
    const bool retires = r->terms.retired && pass->view.heard;
    /* Its next slice would open a machine that is down. */
    const bool moves = !there->down && leaves(pass, reconcile_row(r, slot));
    const struct duplicate_machine m = {
        .name = there->name,
        .present = true,
        .cordoned = there->cordoned,
        .has_vms = !machine_is_unused(there),
        .dropped = mark == RECONCILE_DELETED || retires || moves,
        .wanted_open = (mark == RECONCILE_OPEN || mark == RECONCILE_KEPT ||
                        (mark == RECONCILE_UNMARKED && was_open)) &&
                       !must_close,
        .was_open = was_open,
        .must_close = must_close,
        .permanent = !retires && (mark == RECONCILE_UNMARKED || mark == RECONCILE_KEPT ||
                                  strcmp(there->name, r->host_name) == 0),
    };
    const enum duplicate_action action = decide(pass, r, identity, m, false);

    pass->has_fenced |= was_open;
    if (must_close || !there->cordoned) {
        note_closure(r, slot, is_covered, now);
    }
    review_delays(pass, r, slot);
    const struct inventory_machine *row = reconcile_row(r, slot);
    if (m.dropped || (row != NULL && strcmp(row->name, there->name) != 0)) {
        drop_missed_bookings(r, slot, now);
    }
    if (action == DUPLICATE_KEEP && is_covered && (pass->view.fresh || r->terms.alone) &&
        !m.dropped) {
        soil_if_restored(r, slot, now);
    }
    if (action == DUPLICATE_OPEN && has_logged_twin(pass, r, slot)) {
        return;
    }
    if (action == DUPLICATE_OPEN) {
        reconcile_change(r, slot, OWNER_MACHINE_UNCORDON, now);
    } else if (action == DUPLICATE_REMOVE) {
        pass->moves.count -= moves && reconcile_row(r, slot)->source == INVENTORY_CLUSTER;
        reconcile_change(r, slot, OWNER_MACHINE_REMOVE, now);
    } else if (action == DUPLICATE_CORDON && must_close) {
        reconcile_change(r, slot, OWNER_MACHINE_CORDON, now);
    } else if (action == DUPLICATE_CORDON) {
        fly_log_warn("machine.twice", F_STR("machine", m.name),
                     F_STR("effect", "cordoned on this node, because another slice uses it too"));
        reconcile_change(r, slot, OWNER_MACHINE_CORDON, now);
    }
}

/* An admin's cordon reaches the log after the ledger, and perhaps after the machine's review. */
static void visit_slot(struct bids_pass *pass, struct reconcile *r, uint32_t slot,
                       struct owner_now now)
{
    const enum review state =
        slice_machine_at(reconcile_state(r), slot)->cordoned ? REVIEW_CORDONED : REVIEW_OPEN;
    const bool was_pending = pass->pending;

    if (!pass->is_partial || r->reviews[slot] != state) {
        pass->pending = false;
        review_slot(pass, r, slot, now);
        r->reviews[slot] = (uint8_t)(pass->pending ? REVIEW_DUE : state);
        pass->pending |= was_pending;
    }
}

static void review_row(struct bids_pass *pass, struct reconcile *r, size_t place,
                       struct owner_now now)
{
    const struct inventory_machine *row = &r->inventory->machines[place];
    const struct duplicate_machine m = {.name = row->name};

    if (!reconcile_lacks(r, place) || moves_is_awaited(r, pass->view.catalog, row)) {
        return;
    }
    /* The ledger describes what had this name when the pass began, which may be another machine. */
    const struct ledger_entry *e =
        ledger_find(r->terms.ledger, LEDGER_MACHINE, r->slice, row->name);
    if (e == NULL || strcmp(e->machine.address, row->address) != 0) {
        pass->pending = true;
        return;
    }
    /* That file may give teams to the machine of a peer's own row. */
    if (pass->awaits_file) {
        r->undecided = pass->pending = true;
        return;
    }
    const bool of_cluster = row->source == INVENTORY_CLUSTER;
    if (decide(pass, r, assign_identity(row), m, of_cluster) != DUPLICATE_BID) {
        return;
    }
    /* A cordoned peer has another peer's row only for as long as it has the machine. */
    if (of_cluster &&
        (pass->misses_peers || assign_slice(pass->moves.peers, row->name) != r->slice)) {
        pass->needs_round = pass->is_outdated = true;
    } else {
        pass->has_bid = true;
        reconcile_bid(r, place, now);
    }
}

static bool cluster_has_file(const struct reconcile_terms *terms)
{
    const struct ledger_entry *e = ledger_after(terms->ledger, 0);

    while (e != NULL && (e->kind != LEDGER_MACHINE || (e->flags & LEDGER_OF_CLUSTER) == 0)) {
        e = ledger_next(terms->ledger, e);
    }
    return terms->has_file || e != NULL;
}

bool bids_step(struct bids_pass *pass, struct reconcile *r, struct owner_now now)
{
    pass->awaits_file = !r->terms.current && cluster_has_file(&r->terms);
    for (uint32_t i = 0; i < LOOKS_MAX && r->waiting < RECONCILE_WAITING_MAX; i++) {
        if (pass->next_row == 0 && pass->next_slot < slice_machine_slots(reconcile_state(r))) {
            visit_slot(pass, r, pass->next_slot++, now);
        } else if (!pass->is_partial && pass->next_row < r->inventory->machine_count) {
            review_row(pass, r, pass->next_row++, now);
        } else {
            return r->waiting == 0;
        }
    }
    return false;
}

/* --- partial passes --- */

struct selection {
    struct reconcile *reconcile;
    bool has_row; /* a cordon concerns a row whose machine is not in the slice */
};

static bool select_machine(struct reconcile *r, const char *name)
{
    const uint32_t slot = slice_machine_find(reconcile_state(r), name);

    if (slot != SLICE_NONE) {
        r->reviews[slot] = REVIEW_DUE;
    }
    return slot != SLICE_NONE;
}

static void select_related(void *user, const struct ledger_entry *e, bool by_address)
{
    struct selection *s = user;

    (void)by_address;
    if (!e->ended && e->slice == s->reconcile->slice) {
        s->has_row |= !select_machine(s->reconcile, e->machine.name);
    }
}

/* A cordon holds for a name and for an address. Another slice's copy of a machine matters too, but
 * a machine with such a rival stays due. */
bool bids_select(struct reconcile *r, uint64_t version)
{
    const struct ledger *l = r->terms.ledger;
    struct selection s = {.reconcile = r};

    for (const struct ledger_entry *e = ledger_after(l, version); e != NULL && !s.has_row;
         e = ledger_next(l, e)) {
        if (e->kind != LEDGER_CORDON) {
            return false;
        }
        (void)select_machine(r, e->machine.name);
        ledger_search(l, LEDGER_MACHINE, e->machine, select_related, &s);
    }
    return !s.has_row;
}

bool bids_is_selected(const struct reconcile *r, uint32_t slot)
{
    return r->reviews[slot] == REVIEW_DUE;
}

/* --- an admin's cordon of a bid --- */

bool bids_mark(struct ledger *l, uint32_t slice, const struct slice_machine *m, bool bidding)
{
    const struct ledger_entry *e = ledger_find(l, LEDGER_MACHINE, slice, m->name);

    if (!m->cordoned || !machine_is_unused(m) || (e != NULL && (e->flags & LEDGER_HOST) != 0)) {
        return false;
    }
    if (bidding && e != NULL && (e->flags & (LEDGER_CLOSED | LEDGER_BID)) == 0 &&
        !cordons_cover(l, slice, e->machine)) {
        struct ledger_entry marked = *e;
        marked.flags |= LEDGER_BID;
        marked.stamp++;
        (void)ledger_merge(l, &marked); /* after ledger_put, the next sweep would spare it */
    }
    return true;
}

enum bids_rival bids_find_rival(const struct ledger *l, const struct catalog *catalog,
                                uint32_t slice, const char *name)
{
    uint32_t holders[2] = {0, 0};
    const uint32_t count = catalog_machine_slices(catalog, name, holders, 2);
    struct catalog_machine copy;
    const uint32_t preferred = catalog_machine_lookup(catalog, name, &copy);
    const bool is_here = holders[0] == slice || holders[1] == slice;

    if ((is_here && (ledger_flags(l, slice, name) & LEDGER_BID) != 0) ||
        (preferred != 0 && preferred != slice && !copy.cordoned)) {
        return BIDS_RIVAL_MAY_BE_OPEN;
    }
    return count > (is_here ? 1 : 0) ? BIDS_RIVAL_CLOSED : BIDS_NO_RIVAL;
}
