/*
 * node_retired - ends the slices of removed peers.
 *
 * The leader of such a slice runs node/slice/core/leader/retirement.h, and states in the ledger
 * when the slice is spent. Any key holder then forgets the slice, as an admin would.
 */
#include "node/ledger/ledger_sync.h"
#include "node/ledger/retired.h"
#include "node/loop/node_parts.h"
#include "node/server/feature.h"
#include "node/slice/core/leader/retirement.h"
#include "node/successor/key_home.h"
#include "proto/model/retirement.h"

enum { LOOK_MS = 250 };

_Static_assert((int)RETIREMENT_LEADS_MAX == (int)STANDBY_LEADS_MAX,
               "a removal counts on as many slices as a peer leads");

struct retired_state {
    int64_t look_ms;
};

extern const struct feature retired_feature;

static bool may_record_texts(const struct node *n, uint32_t tag)
{
    return router_key_home(n->router) == 0 || router_key_home(n->router) == tag;
}

static void review(struct node *n, const struct standby *s, struct owner_now now)
{
    const struct ledger_entry *e = front_ledger_is_retired(n->front, s->tag)
                                       ? front_ledger_retirement(n->front, s->tag)
                                       : NULL;
    const struct retirement_view view = {
        .has_read_peers = streams_complete(n->streams) && front_ledger_has_read_peers(n->front),
        .is_retired = e != NULL,
        .is_stored = e != NULL && front_ledger_reaches_majority(n->front, e),
        .may_record_texts = may_record_texts(n, s->tag)};

    if (retirement_review(host_owner(s->host), view, now)) {
        const struct ledger_entry spent = {
            .kind = LEDGER_PEER_GONE, .slice = s->tag, .flags = LEDGER_RETIRED | LEDGER_SPENT};
        ledger_put(front_ledger(n->front), spent, now.wall_ms);
    }
}

static void follow_ledger(struct node *n, struct stream *st)
{
    const uint32_t tag = st->tag;
    const struct ledger_entry *e = front_ledger_retirement(n->front, tag);

    st->retired = front_ledger_is_retired(n->front, tag);
    if (e == NULL) {
        return;
    }
    key_home_note_retired(n->front, tag);
    if ((e->flags & LEDGER_SPENT) != 0 && st->retired && !may_record_texts(n, tag)) {
        node_forget_spent(n, tag);
    }
}

/* It needs no deadline, because the loop of a node with gossip turns twice a second. */
static void tick(struct front *f, struct owner_now now)
{
    struct retired_state *state = feature_state(f, &retired_feature);
    struct node *n = f->config.agent_user;

    if (now.boot_ms < state->look_ms || n == NULL || n->gossip == NULL || f->stopping) {
        return;
    }
    state->look_ms = now.boot_ms + LOOK_MS;
    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        if (n->standbys[i].leads && host_owner(n->standbys[i].host) != NULL) {
            review(n, &n->standbys[i], now);
        }
    }
    for (uint32_t i = 0; i < streams_count(n->streams); i++) {
        follow_ledger(n, streams_at(n->streams, i));
    }
}

const struct feature retired_feature = {
    .state_size = sizeof(struct retired_state),
    .tick = tick,
};
