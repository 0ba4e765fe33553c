#include "node/inventory/assign.h"

#include <stdlib.h>
#include <string.h>

#include "node/inventory/inventory_parts.h"
#include "node/ledger/core/row_identity.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"

enum { ADDRESS_KEY_SIZE = 160, RESERVED = INVENTORY_MACHINES_MAX };

/* Every release must compute the same number, or the peers would disagree about the rows. */
static uint64_t weight(uint32_t name_hash, uint32_t slice)
{
    uint64_t x = (uint64_t)name_hash << 32 | slice;

    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

uint32_t assign_place(const struct assign_peers *peers, const char *name)
{
    const uint32_t hash = fly_fnv32_text(FLY_FNV32_BASIS, name);
    uint32_t best = peers->count;
    uint64_t best_weight = 0;

    for (uint32_t i = 0; i < peers->count; i++) {
        const uint64_t w = weight(hash, peers->slices[i]);
        if (!peers->cordoned[i] && (best == peers->count || w > best_weight)) {
            best = i;
            best_weight = w;
        }
    }
    return best;
}

uint32_t assign_slice(const struct assign_peers *peers, const char *name)
{
    const uint32_t place = assign_place(peers, name);

    return place < peers->count ? peers->slices[place] : 0;
}

/* --- sets of machines, by name and by address --- */

/* Each round makes one for every row of the file, which is too often for snprintf. */
static void address_key(struct ledger_machine m, char key[static ADDRESS_KEY_SIZE])
{
    const size_t region = strlen(m.region);
    const size_t address = strlen(m.address);

    FLY_CHECK(region + address + 2 <= ADDRESS_KEY_SIZE);
    memcpy(key, m.region, region);
    key[region] = ' ';
    memcpy(key + region + 1, m.address, address + 1);
}

static void set_add(struct inventory_set *set, struct ledger_machine m, uint32_t number)
{
    char key[ADDRESS_KEY_SIZE];
    uint32_t first = number;

    FLY_CHECK(inventory_set_put(set, m.name, &first) != INVENTORY_SET_NO_MEMORY);
    if (m.address[0] != '\0') {
        address_key(m, key);
        FLY_CHECK(inventory_set_put(set, key, &number) != INVENTORY_SET_NO_MEMORY);
    }
}

static bool set_find(const struct inventory_set *set, struct ledger_machine m, uint32_t *number)
{
    char key[ADDRESS_KEY_SIZE];

    if (set->used == 0 || m.address[0] == '\0') {
        return inventory_set_find(set, m.name, number);
    }
    address_key(m, key);
    return inventory_set_find(set, key, number) || inventory_set_find(set, m.name, number);
}

/* --- the selection --- */

struct selection {
    const struct assign_sources *from;
    uint32_t slice;
    struct assignment *out;
    size_t room;
    size_t unowned_room;
    struct inventory_set present; /* the slice's machines with an address, by their slots */
    struct inventory_set listed;  /* by an earlier source: the row's place, or RESERVED */
};

static uint32_t peer_place(const struct assign_peers *peers, uint32_t slice)
{
    uint32_t i = 0;

    while (i < peers->count && peers->slices[i] != slice) {
        i++;
    }
    return i;
}

bool assign_peers_only_joined(const struct assign_peers *before, const struct assign_peers *now)
{
    for (uint32_t i = 0; i < before->count; i++) {
        const uint32_t place = peer_place(now, before->slices[i]);
        if (place == now->count || now->cordoned[place] != before->cordoned[i]) {
            return false;
        }
    }
    return now->count > before->count;
}

static uint32_t slot_of(const struct selection *s, struct ledger_machine m)
{
    uint32_t slot = SLICE_NONE;

    return set_find(&s->present, m, &slot) ? slot : slice_machine_find(s->from->state, m.name);
}

static void add_unowned(struct selection *s, const char *name)
{
    struct assignment *a = s->out;

    FLY_CHECK(inventory_reserve((void **)&a->unowned, &s->unowned_room, a->unowned_count,
                                sizeof *a->unowned));
    (void)fly_copy_string(a->unowned[a->unowned_count++], sizeof *a->unowned, name);
}

/* Returns the row's place, or RESERVED if the slice can have no further row. */
static uint32_t add_row(struct selection *s, const struct inventory_machine *row,
                        enum inventory_source source, bool elsewhere)
{
    struct inventory *rows = &s->out->rows;

    if (rows->machine_count == INVENTORY_MACHINES_MAX) {
        add_unowned(s, row->name);
        return RESERVED;
    }
    FLY_CHECK(
        inventory_reserve((void **)&rows->machines, &s->room, rows->machine_count, sizeof *row));
    struct inventory_machine *copy = &rows->machines[rows->machine_count];
    *copy = *row;
    copy->source = source;
    copy->elsewhere = elsewhere;
    return (uint32_t)rows->machine_count++;
}

static void take_own(struct selection *s, const struct inventory *own)
{
    struct inventory *rows = &s->out->rows;

    rows->untold = own->untold;
    rows->host = own->host;
    rows->node_name_is_free = own->node_name_is_free;
    memcpy(rows->file, own->file, sizeof rows->file);
    memcpy(rows->node, own->node, sizeof rows->node);
    memcpy(rows->state, own->state, sizeof rows->state);
    for (size_t i = 0; i < own->machine_count; i++) {
        set_add(&s->listed, assign_identity(&own->machines[i]),
                add_row(s, &own->machines[i], INVENTORY_OWN, false));
    }
}

static void take_known(struct selection *s)
{
    for (size_t i = 0; i < s->from->known->count; i++) {
        const struct inventory_known_machine *k = &s->from->known->machines[i];
        const uint32_t slot = slice_machine_find(s->from->state, k->name);
        if (slot != SLICE_NONE && k->region[0] == '\0') { /* no other source governs a host */
            set_add(&s->listed, (struct ledger_machine){k->name, "", ""}, RESERVED);
        } else if (slot != SLICE_NONE) {
            set_add(&s->present, (struct ledger_machine){k->name, k->region, k->address}, slot);
        }
    }
}

static void take_peer_row(struct selection *s, const struct ledger_entry *e)
{
    const bool keeps_all = s->out->rows.untold && s->from->cluster_count == 0;
    struct inventory_machine row = {.cores = e->cores,
                                    .memory_bytes = e->memory_bytes,
                                    .cordoned = (e->flags & LEDGER_UNAVAILABLE) != 0,
                                    .unsized = e->cores == 0};
    const struct ledger_machine identity =
        e->slice == s->slice ? e->machine : row_for_other_peers(e->machine);
    uint32_t place = RESERVED;

    if (!set_find(&s->listed, identity, &place) && !keeps_all && e->slice != s->slice &&
        (e->flags & LEDGER_HOST) == 0 && slot_of(s, identity) != SLICE_NONE) {
        (void)fly_copy_string(row.name, sizeof row.name, e->machine.name);
        (void)fly_copy_string(row.region, sizeof row.region, e->machine.region);
        (void)fly_copy_string(row.address, sizeof row.address, e->machine.address);
        (void)fly_copy_string(row.labels, sizeof row.labels, e->labels);
        place = add_row(s, &row, INVENTORY_OTHER_PEER, true);
    }
    set_add(&s->listed, identity, place);
}

static void take_peer_rows(struct selection *s)
{
    const struct assign_sources *from = s->from;

    if (ledger_kind_version(from->ledger, LEDGER_ROW) == 0) {
        return;
    }
    for (const struct ledger_entry *e = ledger_after(from->ledger, 0); e != NULL;
         e = ledger_next(from->ledger, e)) {
        if (e->kind == LEDGER_ROW && !e->ended && (e->slice != s->slice || from->own == NULL) &&
            peer_place(from->peers, e->slice) < from->peers->count) {
            take_peer_row(s, e);
        }
    }
}

/* A peer's own row that overrules the cluster's must not open the machine. */
static void pass_teams(struct selection *s, const struct inventory_machine *row, uint32_t place)
{
    struct inventory *rows = &s->out->rows;

    if (row->teams[0] != '\0' && place < rows->machine_count && place + 1 != rows->host) {
        memcpy(rows->machines[place].teams, row->teams, sizeof row->teams);
    }
}

/* A cordoned peer keeps its machines. They would otherwise open at the other peers. */
static void take_cluster_rows(struct selection *s)
{
    const struct assign_sources *from = s->from;
    const uint32_t self = peer_place(from->peers, s->slice);
    const bool keeps = self < from->peers->count && from->peers->cordoned[self];

    for (size_t i = 0; i < from->cluster_count; i++) {
        const struct inventory_machine *row = &from->cluster_rows[i];
        uint32_t place = RESERVED;
        if (set_find(&s->listed, assign_identity(row), &place)) {
            pass_teams(s, row, place);
            continue;
        }
        const uint32_t slice = assign_slice(from->peers, row->name);
        if (slice == s->slice || slot_of(s, assign_identity(row)) != SLICE_NONE) {
            place = add_row(s, row, INVENTORY_CLUSTER, slice != s->slice && !keeps);
        } else if (slice == 0) {
            add_unowned(s, row->name);
        }
        if (from->own != NULL && from->own->spare_count > 0) {
            set_add(&s->listed, assign_identity(row), place);
        }
    }
}

/* Peers reload a shared file at different times, so the stricter of two versions holds. */
static void combine(struct inventory_machine *theirs, const struct inventory_machine *ours)
{
    theirs->cores = ours->cores < theirs->cores ? ours->cores : theirs->cores;
    theirs->memory_bytes =
        ours->memory_bytes < theirs->memory_bytes ? ours->memory_bytes : theirs->memory_bytes;
    theirs->cordoned |= ours->cordoned;
    theirs->unsized |= ours->unsized;
}

static void take_spare_row(struct selection *s, const struct inventory_machine *row)
{
    struct inventory *rows = &s->out->rows;
    uint32_t place = RESERVED;

    if (set_find(&s->listed, assign_identity(row), &place)) {
        if (place < rows->machine_count && rows->machines[place].source == INVENTORY_OTHER_PEER) {
            combine(&rows->machines[place], row);
        }
        return;
    }
    const uint32_t slot = slot_of(s, assign_identity(row));
    if (slot != SLICE_NONE &&
        (ledger_flags(s->from->ledger, s->slice, slice_machine_at(s->from->state, slot)->name) &
         LEDGER_OF_CLUSTER) == 0) {
        (void)add_row(s, row, INVENTORY_OTHER_PEER, true);
    }
    if (!row->unsized) {
        add_unowned(s, row->name);
    }
}

void assign_rows(const struct assign_sources *sources, struct assignment *out)
{
    struct selection s = {.from = sources, .slice = slice_totals(sources->state)->tag, .out = out};

    *out = (struct assignment){.unowned_count = 0};
    if (sources->own != NULL) {
        take_own(&s, sources->own);
    }
    take_known(&s);
    take_peer_rows(&s);
    take_cluster_rows(&s);
    for (size_t i = 0; sources->own != NULL && i < sources->own->spare_count; i++) {
        take_spare_row(&s, &sources->own->spare[i]);
    }
    inventory_set_fini(&s.present);
    inventory_set_fini(&s.listed);
}

void assignment_fini(struct assignment *assignment)
{
    inventory_fini(&assignment->rows);
    free(assignment->unowned);
    *assignment = (struct assignment){.unowned_count = 0};
}

struct ledger_machine assign_locate(const struct ledger *ledger, const struct slice_state *state,
                                    uint32_t slot)
{
    const struct slice_machine *m = slice_machine_at(state, slot);
    const char *logged = slice_machine_details(state, slot)->address;

    return logged[0] != '\0' ? (struct ledger_machine){m->name, m->region, logged}
                             : ledger_locate(ledger, slice_totals(state)->tag, m->name);
}

void assign_complete_known(struct inventory_known *known, const struct ledger *ledger,
                           const struct slice_state *state)
{
    const uint32_t slice = slice_totals(state)->tag;
    size_t kept = 0;

    for (size_t i = 0; i < known->count; i++) {
        if ((ledger_flags(ledger, slice, known->machines[i].name) & LEDGER_OF_CLUSTER) == 0) {
            known->machines[kept++] = known->machines[i];
        }
    }
    known->count = kept;
    for (uint32_t slot = 0; slot < slice_machine_slots(state); slot++) {
        const struct ledger_machine m = assign_locate(ledger, state, slot);
        if ((ledger_flags(ledger, slice, m.name) & LEDGER_OF_CLUSTER) != 0 &&
            m.address[0] != '\0') {
            FLY_CHECK(inventory_known_add(known, m.name, m.region, m.address));
        }
    }
}
