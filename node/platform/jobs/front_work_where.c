/*
 * front_work_where - the slices that may hold queues, and the nodes that keep large payloads.
 */
#include "node/platform/jobs/front_work_parts.h"

uint32_t work_slices(const struct front_work *w, uint32_t out[static HOME_SLICES_MAX])
{
    uint32_t count = 0;

    if (w->front->config.tag != 0) {
        out[count++] = w->front->config.tag;
    }
    for (uint32_t i = 0; i < seen_count(w->front->config.seen) && count < HOME_SLICES_MAX; i++) {
        const struct seen_slice *s = seen_at(w->front->config.seen, i);
        if (s->tag != w->front->config.tag && !s->forgotten && s->logs[0].incarnation != 0) {
            out[count++] = s->tag;
        }
    }
    return count;
}

bool work_slice_forgotten(const struct front_work *w, uint32_t slice)
{
    bool forgotten = false;

    return seen_find(w->front->config.seen, slice, NULL, NULL, &forgotten) && forgotten;
}

struct owner *work_writable(const struct front_work *w, uint32_t slice)
{
    struct owner *owner = router_owner(w->front->config.router, slice);

    return owner != NULL && owner_ready(owner) && owner_quarantined(owner) == NULL ? owner : NULL;
}

bool work_slice_live(const struct front_work *w, uint32_t slice)
{
    if (router_owner(w->front->config.router, slice) != NULL) {
        return true;
    }
    const struct gossip_member *leader = directory_owner(w->front->config.directory, slice);
    return leader != NULL && leader->state != GOSSIP_DEAD && leader->state != GOSSIP_LEFT;
}

uint32_t work_known_slices(const struct front_work *w, uint32_t out[static HOME_SLICES_MAX])
{
    const struct directory *d = w->front->config.directory;
    uint32_t count = work_slices(w, out);

    for (uint32_t i = 0; i < d->slice_count && count < HOME_SLICES_MAX; i++) {
        uint32_t at = 0;
        while (at < count && out[at] != d->slices[i].tag) {
            at++;
        }
        if (at == count && !work_slice_forgotten(w, d->slices[i].tag)) {
            out[count++] = d->slices[i].tag;
        }
    }
    return count;
}

const struct gossip_member *work_keeper(const struct front_work *w, uint32_t slice,
                                        uint64_t *weight)
{
    const struct directory *d = w->front->config.directory;
    const struct gossip_member *best = NULL;
    uint64_t most = 0;

    for (uint32_t i = 0; w->front->config.links != NULL && i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const uint64_t its = work_weight(m->credential.name, slice);
        if (!m->self && directory_serves(m) &&
            (m->credential.roles & m->meta.roles & NODE_ROLE_PEER) != 0 && its < *weight &&
            its >= most) {
            best = m;
            most = its;
        }
    }
    *weight = most;
    return best;
}
