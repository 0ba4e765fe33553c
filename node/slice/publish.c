#include "node/slice/publish.h"

#include <string.h>

#include "node/ledger/core/cordons.h"
#include "node/slice/bids.h"

enum { UNOWNED_NAMES_MAX = 8 };
/* The flags of LEDGER_PEER, which are stored and sent. Without the first two, its past is unknown.
 */
enum {
    PEER_NEVER_HOSTED = 1 << 0,
    PEER_HAS_HOSTED = 1 << 1,
    PEER_LOST_LEDGER = 1 << 2, /* and has cordoned machines whose rows it cannot judge yet */
};
enum { EARLIEST_MS = 1 };

static uint32_t source_flag(const struct inventory_machine *row)
{
    return row->source == INVENTORY_CLUSTER ? LEDGER_OF_CLUSTER : 0;
}

/* An admin may overrule the status in a peer's own file, and no other reason to close a machine. */
static uint32_t status_flag(const struct inventory_machine *row)
{
    return row != NULL && row->source == INVENTORY_OWN && row->cordoned ? LEDGER_UNAVAILABLE : 0;
}

/* After a rescue, the rows may stay in doubt for longer than a fence lasts. */
static uint32_t fence_flag(const struct ledger *l, const struct slice_machine *m,
                           const struct ledger_entry *e)
{
    if (m->cordoned) {
        return e->flags & LEDGER_WAS_OPEN;
    }
    return cordons_fence(l, e->slice, e->machine) != NULL ? LEDGER_WAS_OPEN : 0;
}

static struct ledger_entry describe_slot(const struct ledger *l, const struct reconcile *r,
                                         uint32_t slot, bool settled)
{
    const struct slice_machine *m = slice_machine_at(reconcile_state(r), slot);
    const struct inventory_machine *row = reconcile_row(r, slot);
    const enum reconcile_mark mark = r->marks[slot];
    struct ledger_entry e = {
        .kind = LEDGER_MACHINE,
        .slice = r->slice,
        .machine = {m->name, m->region, ledger_locate(l, r->slice, m->name).address},
        .flags = ledger_flags(l, r->slice, m->name),
        .cores = m->cores,
        .memory_bytes = m->memory_bytes};
    uint32_t kept = e.flags & (LEDGER_NEW_ADDRESS | (settled ? 0 : LEDGER_BID));

    kept |= reconcile_closes(mark) ? 0 : fence_flag(l, m, &e);
    if (mark == RECONCILE_UNMARKED) {
        e.flags = (e.flags & ~(uint32_t)LEDGER_WAS_OPEN) | (kept & LEDGER_WAS_OPEN);
        return e;
    }
    if (strcmp(m->name, r->host_name) == 0) {
        e.flags = LEDGER_HOST;
    } else if (row != NULL) {
        /* This includes a new machine: adopt_known has stated those of earlier releases. */
        if (strcmp(e.machine.address, row->address) != 0) {
            kept = (kept | LEDGER_NEW_ADDRESS) & ~(uint32_t)LEDGER_WAS_OPEN;
        }
        e.machine.address = row->address;
        e.labels = row->labels;
        e.flags = source_flag(row);
    } else {
        e.flags &= LEDGER_OF_CLUSTER | LEDGER_HOST;
        e.flags |= mark != RECONCILE_KEPT || r->terms.has_file ? LEDGER_UNLISTED : 0;
    }
    e.flags |= mark == RECONCILE_EXCEEDED ? LEDGER_EXCEEDED : 0;
    e.flags |= reconcile_closes(mark) ? LEDGER_CLOSED : 0;
    e.flags |= mark == RECONCILE_UNAVAILABLE ? status_flag(row) : 0;
    e.flags |= kept;
    const bool is_own = row != NULL ? row->source == INVENTORY_OWN : mark == RECONCILE_KEPT;
    if (is_own && (e.flags & (LEDGER_NEW_ADDRESS | LEDGER_HOST)) == 0) {
        e.flags |= LEDGER_ESTABLISHED;
    }
    return e;
}

/* An earlier release may have left a machine without a row, whose address only this node knows. */
static void adopt_known(struct ledger *l, const struct reconcile *r, int64_t wall_ms)
{
    for (size_t i = 0; i < r->known.count; i++) {
        const struct inventory_known_machine *k = &r->known.machines[i];
        const uint32_t slot = slice_machine_find(reconcile_state(r), k->name);
        const struct ledger_entry e = {
            .kind = LEDGER_MACHINE, .slice = r->slice, .machine = {k->name, k->region, k->address}};
        if (slot != SLICE_NONE && k->region[0] != '\0' && r->marks[slot] != RECONCILE_UNMARKED &&
            ledger_find(l, LEDGER_MACHINE, r->slice, k->name) == NULL) {
            ledger_put(l, e, wall_ms);
        }
    }
}

static bool has_lost_ledger(const struct ledger *l, uint32_t slice)
{
    const struct ledger_entry *peer = ledger_find(l, LEDGER_PEER, slice, "");

    return peer == NULL || (peer->flags & PEER_LOST_LEDGER) != 0;
}

/* A lost ledger takes the admins' cordons with it, and the other peers may have lost theirs too.
 * The log still has each cordon, and one that no row explains was an admin's. Any decision that
 * another peer still knows is later than such a guess, and overrules it. */
static void adopt_cordons(struct ledger *l, const struct reconcile *r, int64_t wall_ms)
{
    const struct slice_state *s = reconcile_state(r);
    const bool adopts = r->terms.alone || has_lost_ledger(l, r->slice);

    for (uint32_t slot = 0; adopts && slot < slice_machine_slots(s); slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        if (m->cordoned && (r->marks[slot] == RECONCILE_OPEN || r->marks[slot] == RECONCILE_KEPT) &&
            m->name[0] != '\0' && ledger_find(l, LEDGER_MACHINE, r->slice, m->name) == NULL &&
            !cordons_cover(l, r->slice, assign_locate(l, s, slot))) {
            cordons_inherit(l, r->slice, m->name, r->terms.alone ? wall_ms : EARLIEST_MS);
        }
    }
}

/* States a row that has no machine of its name in this slice. One that has left for another peer
 * stays until that peer has it, or an edge would call the machine missing meanwhile. */
static void publish_row(struct ledger *l, const struct reconcile *r, size_t place,
                        const struct catalog *catalog, bool awaits_joins, int64_t wall_ms)
{
    const struct inventory_machine *row = &r->inventory->machines[place];
    const uint32_t namesake = slice_machine_find(reconcile_state(r), row->name);
    struct ledger_entry e = assign_entry(LEDGER_MACHINE, r->slice, row);
    uint32_t holder = 0;

    e.flags = source_flag(row) | (row->cordoned ? LEDGER_CLOSED : 0);
    if (row->devices[0] == '\0' && (row->untold & COLUMN_BIT(COLUMN_DEVICES)) == 0) {
        e.flags |= LEDGER_NO_DEVICES;
    }
    if (reconcile_lacks(r, place)) {
        if (awaits_joins && moves_is_awaited(r, catalog, row) &&
            ledger_find(l, LEDGER_MACHINE, r->slice, row->name) == NULL) {
            return;
        }
        e.flags |= status_flag(row) | (row->source == INVENTORY_OWN ? LEDGER_NEW_ADDRESS : 0);
        e.flags |= cordons_cover(l, r->slice, e.machine) ? LEDGER_BID : 0;
        ledger_put(l, e, wall_ms);
    } else if (place + 1 == r->inventory->host || row->unsized ||
               (namesake != SLICE_NONE && reconcile_row(r, namesake) == row)) {
        return;
    } else if (namesake != SLICE_NONE || r->barred[place]) {
        e.kind = LEDGER_WAITING_ROW;
        ledger_put(l, e, wall_ms);
    } else if (row->elsewhere && row->source == INVENTORY_CLUSTER &&
               catalog_machine_slices(catalog, row->name, &holder, 1) == 0) {
        ledger_put(l, e, wall_ms);
    }
}

void publish_machines(struct ledger *l, const struct reconcile *r, const struct catalog *catalog,
                      bool settled, bool awaits_joins, int64_t wall_ms)
{
    const struct slice_state *s = reconcile_state(r);

    adopt_cordons(l, r, wall_ms);
    adopt_known(l, r, wall_ms);
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        const char *name = slice_machine_at(s, slot)->name;
        /* A guess about an unknown machine would overrule what other nodes know. */
        if (name[0] != '\0' && (r->marks[slot] != RECONCILE_UNMARKED ||
                                ledger_find(l, LEDGER_MACHINE, r->slice, name) != NULL)) {
            ledger_put(l, describe_slot(l, r, slot, settled), wall_ms);
            cordons_follow(l, r->slice, name);
        }
    }
    for (size_t place = 0; place < r->inventory->machine_count; place++) {
        publish_row(l, r, place, catalog, awaits_joins, wall_ms);
    }
    ledger_sweep(l, LEDGER_WAITING_ROW, r->slice, r->terms.current ? 0 : LEDGER_OF_CLUSTER,
                 wall_ms);
    ledger_sweep(l, LEDGER_MACHINE, r->slice, r->terms.current ? 0 : LEDGER_OF_CLUSTER, wall_ms);
}

void publish_cordons(struct ledger *l, const struct reconcile *r)
{
    const struct slice_state *s = reconcile_state(r);

    for (uint32_t slot = 0, count = slice_machine_slots(s); slot < count; slot++) {
        const char *name = bids_is_selected(r, slot) ? slice_machine_at(s, slot)->name : "";
        if (name[0] != '\0' && ledger_find(l, LEDGER_MACHINE, r->slice, name) != NULL) {
            cordons_follow(l, r->slice, name);
        }
    }
}

bool publish_never_hosted(const struct ledger *l, uint32_t slice)
{
    const struct ledger_entry *peer = ledger_find(l, LEDGER_PEER, slice, "");

    return peer != NULL && (peer->flags & PEER_NEVER_HOSTED) != 0;
}

static uint32_t peer_flags(const struct ledger *l, const struct reconcile *r, bool has_host_data)
{
    const struct ledger_entry *peer = ledger_find(l, LEDGER_PEER, r->slice, "");

    return r->inventory->host != 0 || has_host_data ||
                   (peer != NULL && (peer->flags & PEER_HAS_HOSTED) != 0)
               ? PEER_HAS_HOSTED
               : PEER_NEVER_HOSTED;
}

static uint32_t loss_flag(const struct ledger *l, const struct reconcile *r)
{
    const struct slice_state *s = reconcile_state(r);
    const uint32_t slots = has_lost_ledger(l, r->slice) ? slice_machine_slots(s) : 0;

    for (uint32_t slot = 0; slot < slots; slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        if (m->name[0] != '\0' && m->cordoned && r->marks[slot] == RECONCILE_UNMARKED) {
            return PEER_LOST_LEDGER;
        }
    }
    return 0;
}

void publish_peer(struct ledger *l, const struct reconcile *r, bool has_host_data, int64_t wall_ms)
{
    const struct ledger_entry peer = {.kind = LEDGER_PEER,
                                      .slice = r->slice,
                                      .flags = peer_flags(l, r, has_host_data) | loss_flag(l, r)};

    ledger_put(l, peer, wall_ms);
    for (size_t place = 0; place < r->inventory->machine_count; place++) {
        const struct inventory_machine *row = &r->inventory->machines[place];
        struct ledger_entry e = assign_entry(LEDGER_ROW, r->slice, row);
        e.flags = row->cordoned ? LEDGER_UNAVAILABLE : 0;
        if (place + 1 == r->inventory->host) {
            e.machine.name = r->host_name;
            e.flags = LEDGER_HOST;
        }
        if (row->source == INVENTORY_OWN && e.machine.name[0] != '\0') {
            ledger_put(l, e, wall_ms);
        }
    }
    ledger_sweep(l, LEDGER_ROW, r->slice, 0, wall_ms);
}

void publish_unowned(struct ledger *l, uint32_t slice, const struct assignment *assignment,
                     const struct catalog *catalog, int64_t wall_ms)
{
    struct ledger_entry e = {.kind = LEDGER_UNOWNED, .slice = slice};
    const char *names[UNOWNED_NAMES_MAX];
    uint32_t holder = 0;

    for (size_t i = 0; i < assignment->unowned_count; i++) {
        if (catalog_machine_slices(catalog, assignment->unowned[i], &holder, 1) > 0) {
            continue;
        }
        if (e.number < UNOWNED_NAMES_MAX) {
            names[e.number] = assignment->unowned[i];
        }
        e.number++;
    }
    for (size_t i = 0; i < e.number && i < UNOWNED_NAMES_MAX; i++) {
        e.machine.name = names[i];
        ledger_put(l, e, wall_ms);
    }
    ledger_sweep(l, LEDGER_UNOWNED, slice, 0, wall_ms);
}
