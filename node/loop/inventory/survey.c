#include "node/loop/inventory/survey.h"

#include "node/ledger/ledger_sync.h"
#include "node/loop/node_parts.h"

static void add_other(const struct node *n, uint32_t own, uint32_t tag, int64_t now_ms,
                      struct other_slices *others)
{
    bool forgotten = false;

    if (tag == 0 || tag == own) {
        return;
    }
    const struct stream *st = streams_find(n->streams, tag);
    if (seen_find(n->seen, tag, NULL, NULL, &forgotten) && forgotten) {
        if (st != NULL && !st->fenced) { /* its holders may still use its machines */
            others->count++;
            others->unread = tag;
        }
        return;
    }
    others->count++;
    if (st == NULL || !stream_live(st, now_ms)) {
        others->unheard = tag;
    }
    if (st == NULL || !streams_is_fresh(st, n->inventory_refresh) ||
        !(st->local || front_ledger_has_read_slice(n->front, tag))) {
        others->unread = tag;
    }
}

/* A node that has reached nobody knows at least that the first slice exists. */
struct other_slices survey_slices(const struct node *n, uint32_t own, int64_t now_ms)
{
    const uint32_t first = n->identity.record.root_tag;
    const struct gossip_member *founder = directory_host(&n->directory, first);
    struct other_slices others = {.count = 0};

    if (founder != NULL && (founder->meta.roles & NODE_ROLE_PEER) == 0) {
        others.count++; /* that slice may never have existed, but the founder may know of others */
    } else {
        add_other(n, own, first, now_ms, &others);
    }
    for (uint32_t i = 0; i < streams_count(n->streams); i++) {
        add_other(n, own, streams_at(n->streams, i)->tag, now_ms, &others);
    }
    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        if (m->state == GOSSIP_ALIVE && (m->meta.roles & NODE_ROLE_PEER) != 0) {
            add_other(n, own, m->credential.slice_tag, now_ms, &others);
        }
    }
    others.complete = others.count == 0 || streams_complete(n->streams);
    return others;
}
