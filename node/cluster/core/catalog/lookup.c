#include "node/cluster/core/catalog/lookup.h"

#include "node/cluster/core/catalog/catalog_parts.h"

_Static_assert((int)FLY_WHERE_SIZE <= (int)ROOMS_FILTER_SIZE, "conditions are the tree's filters");

/* Returns how many VMs fit. `host` is NULL for a listed machine. */
static uint64_t offer(const struct catalog *c, const struct machine *m,
                      const struct catalog_host *host, const struct catalog_lookup *lookup)
{
    Fly__V1__Machine machine = FLY__V1__MACHINE__INIT;
    struct catalog_machine copy;

    machine.cores = m->cores;
    machine.cores_free = m->cores_free;
    machine.extra_millicores_free = m->extra_millicores_free;
    machine.memory_bytes = m->memory_bytes;
    machine.memory_free_bytes = m->memory_free_bytes;
    machine.cordoned = m->cordoned || m->withheld;
    machine.host = host != NULL ? host->facts : NULL;
    machine.programs = host != NULL && host->runs;
    const uint64_t fits = placing_fits(&machine, &lookup->spec);
    if (fits > 0) {
        catalog_machine_read(c, m, &copy);
        lookup->offer(lookup->user, &copy, placing_rank(&machine, &lookup->spec), fits);
    }
    return fits;
}

static void search_shard(const struct catalog *c, const struct shard *shard,
                         const struct machine *own, const struct catalog_host *host,
                         struct catalog_lookup *lookup)
{
    const struct reservation needs = RESERVED(&lookup->spec);
    const struct rooms_query q = {
        .wanted = catalog_room(c, shard, false, needs.millicores, needs.memory_bytes),
        .filter = lookup->where,
        .least = lookup->spec.packing == PACKING_BINPACK};
    const struct rooms_total total = rooms_count(c->search, &q);
    uint32_t best[CANDIDATES_MAX + 1];
    /* The host ranks last for an allocation, so another machine may have to take its place. */
    const uint32_t count = rooms_rank(c->search, &q, best, lookup->limit + (own != NULL));

    lookup->machines += total.machines;
    lookup->fits += total.fits;
    for (uint32_t i = 0; i < count; i++) {
        const struct machine *m = &c->machines[best[i]];
        (void)offer(c, m, m == own ? host : NULL, lookup);
    }
}

void catalog_look_up(const struct catalog *c, uint32_t slice, const struct catalog_host *host,
                     struct catalog_lookup *lookup)
{
    const struct slice *s = catalog_slice_find(c, slice);
    const struct machine *own = host != NULL ? catalog_machine_find(c, slice, host->name) : NULL;

    catalog_sort(c);
    for (uint32_t i = s != NULL ? s->shards : CATALOG_NONE; i != CATALOG_NONE;
         i = c->shards[i].slice_next) {
        if (!lookup->enters(lookup->user, c->regions[c->shards[i].region].code)) {
            continue;
        }
        if (!lookup->spec.runs) {
            search_shard(c, &c->shards[i], own, host, lookup);
        } else if (own != NULL && own->shard == i &&
                   catalog_machine_matches(c, own, lookup->where)) {
            const uint64_t fits = offer(c, own, host, lookup);
            lookup->machines += fits > 0;
            lookup->fits += fits;
        }
    }
}
