/* node_seating - what the nodes' own etcd (node/cluster/managed_etcd) needs to know of this node.
 */
#include <stdlib.h>
#include <string.h>

#include "node/cluster/managed_etcd/council.h"
#include "node/ledger/ledger_sync.h"
#include "node/ledger/retired.h"
#include "node/loop/node_parts.h"
#include "node/server/handler.h"
#include "node/successor/key_home.h"
#include "proto/base/log.h"

enum { WAITING_MS = 5000 }; /* without a store, before a peer logs that it waits */

static bool leads_root(void *user)
{
    const struct node *n = user;

    return router_owner(n->router, n->identity.record.root_tag) != NULL;
}

static bool is_missing(void *user, const struct node_id *half)
{
    const struct node *n = user;

    for (uint32_t i = 0; n->gossip != NULL && i < peers_count(n->peers); i++) {
        const struct peers_member *p = peers_at(n->peers, i);
        if (council_is_node(half, &p->id)) {
            return missing_is(&n->forgotten_members, p, &n->directory, n->keys.store);
        }
    }
    return false;
}

static bool is_revoked(void *user, const struct node_id *half)
{
    const struct node *n = user;
    struct key_view view;
    const struct trust *t = key_store_read_view(n->keys.store, &view);
    bool found = false;

    for (uint32_t i = 0; i < t->node_count && !found; i++) {
        found = (t->nodes[i].flags & TRUST_REVOKED) != 0 && council_is_node(half, &t->nodes[i].id);
    }
    key_store_read_end(n->keys.store);
    explicit_bzero(&view, sizeof view);
    return found;
}

static void read_again(void *user, enum host_successor why)
{
    struct node *n = user;

    if (n->host != NULL) {
        host_read_again(n->host, why, n->config->state);
    }
    for (size_t i = 0; i < STANDBYS_MAX; i++) {
        if (n->standbys[i].host != NULL && !n->standbys[i].closing) {
            host_read_again(n->standbys[i].host, why, n->config->state);
        }
    }
}

static bool knows_members(void *user)
{
    const struct node *n = user;

    return n->await_until_ms != 0;
}

/* The first node's slice outlasts its node even if it could not retire. */
static bool is_homeless(void *user, uint32_t slice)
{
    const struct node *n = user;
    const struct stream *st = streams_find(n->streams, slice);

    return front_ledger_is_retired(n->front, slice) ||
           (slice == n->identity.record.root_tag && st != NULL && !st->forgotten &&
            directory_host(&n->directory, slice) == NULL &&
            ledger_find(front_ledger(n->front), LEDGER_PEER_GONE, slice, "") != NULL);
}

static const struct successor *successor(void *user)
{
    const struct node *n = user;

    return key_home_successor(n->front);
}

static const struct catalog *catalog(void *user)
{
    const struct node *n = user;

    return n->catalog;
}

static const struct ledger *ledger(void *user)
{
    const struct node *n = user;

    return front_ledger(n->front);
}

static bool is_retired(void *user, uint32_t slice)
{
    const struct node *n = user;

    return front_ledger_is_retired(n->front, slice);
}

static void on_ring(void *user)
{
    struct node *n = user;

    if (!atomic_exchange(&n->seating_rung, true)) {
        (void)mailbox_post(&n->mailbox, MAIL_CONTROL, MAIL_SEATING, NULL);
    }
}

enum fly_status node_make_seating(struct node *n, struct fly_error *error)
{
    const struct seating_config config = {.loop = &n->loop,
                                          .state = n->config->state,
                                          .cluster = n->identity.record.id,
                                          .members =
                                              (uint32_t)strtoul(n->config->members, NULL, 10),
                                          .node = n->identity.credential.id,
                                          .tag = n->tag,
                                          .root_tag = n->identity.record.root_tag,
                                          .directory = &n->directory,
                                          .links = n->links,
                                          .host = &n->host,
                                          .leases = n->hooks->leases,
                                          .seen = n->seen,
                                          .leads_root = leads_root,
                                          .is_missing = is_missing,
                                          .is_revoked = is_revoked,
                                          .read_again = read_again,
                                          .knows_members = knows_members,
                                          .is_homeless = is_homeless,
                                          .successor = successor,
                                          .catalog = catalog,
                                          .ledger = ledger,
                                          .is_retired = is_retired,
                                          .ring = on_ring,
                                          .user = n};

    return seating_create(&n->seating, &config, &n->etcd, error);
}

void node_warn_of_missing_store(struct node *n, int64_t now_ms)
{
    char missing[MISSING_TEXT_SIZE] = "";
    char summary[SEATING_SUMMARY_SIZE];

    if (n->seating == NULL || n->phase != STARTING || n->gossip == NULL || n->has_warned_of_store ||
        !host_shares(n->host) || now_ms - n->began_ms < WAITING_MS) {
        return;
    }
    missing_text(&n->forgotten_members, n->peers, &n->directory, n->keys.store, missing);
    if (seating_summary(&n->directory, missing, summary).state == STORE_STATE(UNAVAILABLE)) {
        n->has_warned_of_store = true;
        fly_log_warn("store.waiting", F_STR("reason", summary),
                     F_STR("hint", "this peer waits for the other peers; if they are permanently "
                                   "lost, run `flyrpc cluster store rescue`"));
    }
}
