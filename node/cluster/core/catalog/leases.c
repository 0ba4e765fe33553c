/* leases - which of a catalog's machines are held, and with how long a lease. */
#include "node/cluster/core/catalog/catalog_parts.h"

static uint32_t slice_of(const struct catalog *c, const struct machine *m)
{
    return c->slices[c->shards[m->shard].slice].tag;
}

void catalog_fold_lease(struct machine *m, const struct event *e)
{
    if (e->vm != 0 && (e->machine_leases == 0 || e->lease_s > m->lease_s)) {
        m->lease_s = e->lease_s;
    }
}

void catalog_doubt_lease(const struct catalog *c, const struct machine *m)
{
    struct catalog_machine held;

    if (m->lease_s != 0 && c->config.lease_unknown != NULL) {
        catalog_machine_read(c, m, &held);
        c->config.lease_unknown(c->config.user, slice_of(c, m), &held);
    }
}

uint32_t catalog_held_next(const struct catalog *c, uint64_t *cursor, struct catalog_machine *out)
{
    while (*cursor < c->machine_places) {
        const struct machine *m = &c->machines[(*cursor)++];
        if (m->lease_s != 0) {
            catalog_machine_read(c, m, out);
            return slice_of(c, m);
        }
    }
    return 0;
}
