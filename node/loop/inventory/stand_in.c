/*
 * stand_in - lets the machines of the cluster's file take launches while their peer is away.
 *
 * The peer that has taken over a slice reconciles it like its own. Once it has applied the current
 * rows and cordons, it offers those machines to the slice's owner, and says so in the ledger. Every
 * node then counts the slice as reachable, except for its host and its peer's own machines. The
 * same holds for a retired slice, although its machines are cordoned.
 */
#include <stdlib.h>

#include "node/admin/ledger_sync.h"
#include "node/admin/retired.h"
#include "node/loop/node_parts.h"

void node_stand_in_begin(struct node *n, struct standby *s)
{
    node_stand_in_end(n, s);
    s->rows = calloc(1, sizeof *s->rows);
    FLY_CHECK(s->rows != NULL);
    s->rows->applying.reconcile = &s->rows->reconcile;
    s->rows->applying.tag = s->tag;
    s->rows->applying.host = s->host;
    front_ledger_set_leads(n->front, s->tag, true);
    node_inventory_confirm(n, &s->rows->applying);
}

void node_stand_in_end(struct node *n, struct standby *s)
{
    if (s->rows != NULL) {
        front_ledger_set_leads(n->front, s->tag, false);
        reconcile_end(&s->rows->reconcile);
        assignment_fini(&s->rows->applying.assignment);
        free(s->rows);
        s->rows = NULL;
    }
}

void node_stand_in_offer(struct node *n, const struct node_applying *a, int64_t wall_ms)
{
    struct ledger *l = front_ledger(n->front);
    struct owner *owner = host_ready_owner(a->host);
    const bool is_retired = front_ledger_is_retired(n->front, a->tag);
    const bool serves = is_retired || front_ledger_is_peer(n->front, a->tag);
    struct ledger_entry e = {.kind = LEDGER_STAND_IN, .slice = a->tag, .ended = !is_retired};

    if (owner == NULL || (serves && !a->reconcile->terms.current)) {
        return;
    }
    const struct slice_state *s = owner_state(owner);
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        const bool offered = serves && (ledger_flags(l, a->tag, slice_machine_at(s, slot)->name) &
                                        LEDGER_OF_CLUSTER) != 0;
        owner_offer(owner, slot, offered);
        e.ended &= !offered;
    }
    e.number = slice_totals(s)->term;
    ledger_put(l, e, wall_ms);
}

void node_stand_in_judge(struct node *n, uint32_t tag, struct catalog_slice_state *state)
{
    const struct gossip_member *leader = directory_owner(&n->directory, tag);
    struct catalog_slice_state before = {.stood_in = false};
    struct catalog_machine m;
    bool is_here = false;

    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        if (n->standbys[i].rows != NULL && n->standbys[i].tag == tag) {
            is_here = true;
            state->claiming = n->standbys[i].rows->applying.claiming;
        }
    }
    state->stood_in = front_ledger_stands_in(n->front, tag) &&
                      (is_here || (leader != NULL && leader->meta.serving));
    state->placeable |= state->stood_in;
    (void)catalog_slice_read(n->catalog, tag, &before);
    for (uint64_t at = 0;
         (state->stood_in || before.stood_in) && catalog_machine_next(n->catalog, tag, &at, &m);) {
        const bool withheld =
            state->stood_in &&
            (ledger_flags(front_ledger(n->front), tag, m.name) & LEDGER_OF_CLUSTER) == 0;
        if (withheld != m.withheld) {
            catalog_withhold(n->catalog, tag, m.name, withheld);
            node_dash_withhold(n, tag, m.name, withheld);
        }
    }
}
