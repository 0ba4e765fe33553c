#include "node/cluster/peers/releases.h"

#include "proto/model/cluster_version.h"

static bool lives(const struct gossip_member *m)
{
    return m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;
}

void releases_exclude(struct gossip_member *members, uint32_t count, uint32_t version)
{
    for (struct gossip_member *m = members; m < members + count; m++) {
        if (!m->self && lives(m) && software_is_too_old(m->meta.software, version)) {
            m->too_old = true;
            m->state = GOSSIP_DEAD;
            m->meta.serving = false;
        }
    }
}

enum gossip_state releases_observed_state(const struct gossip_member *m)
{
    return m->too_old ? GOSSIP_ALIVE : m->state;
}

const char *releases_observed_note(const struct gossip_member *m)
{
    return m->too_old ? "its release is too old, so the others refuse it" : m->meta.note;
}

const struct gossip_member *releases_old_cluster(const struct directory *d)
{
    const struct gossip_member *old = NULL;

    for (const struct gossip_member *m = d->members; m < d->members + d->member_count; m++) {
        if (!m->self && lives(m)) {
            return NULL;
        }
        old = m->too_old && (m->credential.roles & NODE_ROLE_PEER) != 0 ? m : old;
    }
    return old;
}

static bool counts(const struct directory *d, const struct gossip_member *m)
{
    return !m->self && !software_is_too_old(m->meta.software, d->version);
}

const struct gossip_member *releases_lagging(const struct directory *d)
{
    for (const struct gossip_member *m = d->members; m < d->members + d->member_count; m++) {
        if (counts(d, m) && (!lives(m) || m->meta.software < SOFTWARE_CURRENT)) {
            return m;
        }
    }
    return NULL;
}

bool releases_agree(const struct directory *d)
{
    for (const struct gossip_member *m = d->members; m < d->members + d->member_count; m++) {
        if (counts(d, m) && !m->meta.version_ready) {
            return false;
        }
    }
    return releases_lagging(d) == NULL;
}
