#include "node/slice/moves.h"

#include "node/ledger/core/row_identity.h"

enum {
    PAUSE_MS_PER_PEER = 100,
    ROWS_PER_PAUSE_MS = 2,
    PAUSE_MAX_MS = 10000,
    JOINS_MAX_MS = 60000,
    PARTS = 8,
    PART_MIN = 64,
};

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

void joins_note(struct joins *joins, uint32_t peer_count, size_t row_count, int64_t now_ms)
{
    const int64_t pause_ms =
        (int64_t)peer_count * PAUSE_MS_PER_PEER + (int64_t)(row_count / ROWS_PER_PAUSE_MS);

    if (peer_count > joins->peer_count) {
        joins->first_ms = now_ms < joins->until_ms ? joins->first_ms : now_ms;
        joins->until_ms =
            least(now_ms + least(pause_ms, PAUSE_MAX_MS), joins->first_ms + JOINS_MAX_MS);
    }
    joins->peer_count = peer_count;
}

struct moves moves_plan(const struct reconcile *r, const struct assign_peers *peers,
                        const struct catalog *catalog)
{
    const struct slice_state *s = reconcile_state(r);
    const uint32_t part = (uint32_t)r->inventory->machine_count / PARTS;
    struct moves moves = {.peers = peers, .count = part > PART_MIN ? part : PART_MIN};
    uint32_t empty[ASSIGN_PEERS_MAX + 1] = {0}; /* by the place of their new peer */
    uint32_t holder = 0;

    for (size_t place = 0; place < r->inventory->machine_count && moves.count > 0; place++) {
        const struct inventory_machine *row = &r->inventory->machines[place];
        if (!row->elsewhere || row->source != INVENTORY_CLUSTER || row->unsized ||
            r->barred[place]) {
            continue;
        }
        const uint32_t slot = slice_machine_find(s, row->name);
        if (slot != SLICE_NONE && slice_machine_at(s, slot)->down) {
            continue;
        }
        if (slot != SLICE_NONE) {
            empty[assign_place(peers, row->name)] += machine_is_unused(slice_machine_at(s, slot));
        } else if (catalog_machine_slices(catalog, row->name, &holder, 1) == 0) {
            moves.count--;
        }
    }
    /* Another peer's machines wait for the next part, unless they fit into this one. */
    for (uint32_t sum = 0; moves.receivers <= peers->count; moves.receivers++) {
        if (sum > 0 && sum + empty[moves.receivers] > moves.count) {
            break;
        }
        sum += empty[moves.receivers];
    }
    return moves;
}

bool moves_allow(const struct moves *moves, const struct inventory_machine *row)
{
    return moves->count > 0 && assign_place(moves->peers, row->name) < moves->receivers;
}

bool moves_is_awaited(const struct reconcile *r, const struct catalog *catalog,
                      const struct inventory_machine *row)
{
    uint32_t holder = 0;

    if (row->source != INVENTORY_CLUSTER ||
        catalog_machine_slices(catalog, row->name, &holder, 1) == 0 || holder == r->slice) {
        return false;
    }
    const struct ledger_entry *e = ledger_find(r->terms.ledger, LEDGER_MACHINE, holder, row->name);
    return e != NULL && row_identify_within(assign_identity(row), e->machine) == ROW_SAME;
}
