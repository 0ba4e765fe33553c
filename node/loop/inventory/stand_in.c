/*
 * stand_in - lets the machines of the cluster's file take launches while their peer is away.
 *
 * The peer that has taken over a slice reconciles it like its own (node/slice/rounds.h), and says
 * in the ledger when it offers the machines. Every node's catalog follows that entry.
 */
#include <stdlib.h>

#include "node/ledger/ledger_sync.h"
#include "node/loop/node_parts.h"

void node_stand_in_begin(struct node *n, struct standby *s)
{
    node_stand_in_end(n, s);
    s->rows = calloc(1, sizeof *s->rows);
    FLY_CHECK(s->rows != NULL);
    s->rows->applying.reconcile = &s->rows->reconcile;
    node_rounds_attach(n, &s->rows->applying, s->tag, s->host);
    front_ledger_set_leads(n->front, s->tag, true);
    rounds_confirm(&s->rows->applying);
}

void node_stand_in_end(struct node *n, struct standby *s)
{
    if (s->rows != NULL) {
        front_ledger_set_leads(n->front, s->tag, false);
        rounds_fini(&s->rows->applying);
        free(s->rows);
        s->rows = NULL;
    }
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
            state->bidding = n->standbys[i].rows->applying.bidding;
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
