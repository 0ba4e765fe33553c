#include "node/cluster/core/catalog/lookup.h"

#include "node/cluster/core/catalog/catalog_parts.h"
#include "proto/model/machine.h"
#include "proto/model/machine_filter.h"
#include "proto/model/placing_facts.h"
#include "proto/model/teams.h"

/* Both forms of a machine have these members. */
#define NUMBERS_OF(m)                                                                              \
    .name = (m)->name, .cores = (m)->cores, .memory_bytes = (m)->memory_bytes,                     \
    .millicores_free = MILLICORES_FREE(m), .memory_free_bytes = (m)->memory_free_bytes,            \
    .in_use = (m)->memory_free_bytes < (m)->memory_bytes, .unreachable = (m)->withheld,            \
    .cordoned = (m)->cordoned, .booked_s = (m)->booked_s

struct placing_machine catalog_machine_facts(const struct catalog *c, const struct machine *m)
{
    struct placing_machine out = {NUMBERS_OF(m), .labels = c->label_sets[m->label_set].text,
                                  .devices = m->has_devices ? catalog_devices(c, m) : NULL};

    if (m->has_care) {
        placing_add_care(catalog_care(c, m), &out);
    }
    return out;
}

struct placing_machine catalog_machine_describe(const struct catalog_machine *m,
                                                const struct catalog_host *host)
{
    struct placing_machine out = {NUMBERS_OF(m), .labels = m->labels != NULL ? m->labels : "",
                                  .devices = &m->devices, .is_host = host != NULL,
                                  .runs = host != NULL && host->runs};

    if (m->care != NULL) {
        placing_add_care(m->care, &out);
    }
    if (host != NULL && host->facts != NULL) {
        out.arch = host->facts->arch;
        out.host_memory_free_bytes = host->facts->memory_free_bytes;
    }
    return out;
}

uint64_t catalog_machine_fits(const struct catalog_machine *m, const struct catalog_host *host,
                              const struct placing_spec *spec)
{
    struct placing_machine machine = catalog_machine_describe(m, host);

    machine.down = false;
    machine.cleaning = false;
    machine.booked_s = 0;
    return placing_judge(&machine, spec).fits;
}

void catalog_machine_vacate(struct catalog_machine *m)
{
    m->cores_free = m->cores;
    m->extra_millicores_free = 0;
    m->memory_free_bytes = m->memory_bytes;
    devices_set_free(&m->devices, true);
}

/* Returns how many VMs fit. `host` is NULL for a listed machine. */
static uint64_t offer(const struct catalog *c, const struct machine *m,
                      const struct catalog_host *host, const struct catalog_lookup *lookup)
{
    struct catalog_machine copy;

    catalog_machine_read(c, m, &copy);
    const struct placing_machine machine = catalog_machine_describe(&copy, host);
    const uint64_t fits = placing_judge(&machine, &lookup->spec).fits;
    if (fits > 0) {
        lookup->offer(lookup->user, &copy, placing_rank(&machine, &lookup->spec), fits);
    }
    return fits;
}

static void search_shard(const struct catalog *c, const struct shard *shard,
                         const struct machine *own, const struct catalog_host *host,
                         struct catalog_lookup *lookup)
{
    const struct placing_spec *spec = &lookup->spec;
    const struct vm_terms terms = {.whole = spec->whole, .devices = spec->devices};
    const struct reservation needs = spec->whole ? (struct reservation){0, 1} : RESERVED(spec);
    char filter[ROOMS_FILTER_SIZE];
    const struct rooms_query q = {
        .wanted = catalog_room(c, shard, GROUP_OPEN, needs.millicores, needs.memory_bytes),
        .more = team_sets_admitting(c->team_sets, spec->teams),
        .filter = machine_filter_format(lookup->where, &terms, filter),
        .least = packing_takes_least(spec->packing, spec->whole)};
    const struct rooms_total total = rooms_count(c->search, &q);
    const bool counts_host = spec->whole && own != NULL && &c->shards[own->shard] == shard &&
                             !own->cordoned && !own->withheld && own->booked_s == 0 &&
                             catalog_machine_limit(c, own, filter) > 0 &&
                             teams_admit(c->label_sets[own->label_set].text, spec->teams);
    uint32_t best[CANDIDATES_MAX + 1];
    /* The host ranks last for an allocation, so another machine may have to take its place. */
    const uint32_t count = rooms_rank(c->search, &q, best, lookup->limit + (own != NULL));

    lookup->machines += total.machines - counts_host;
    lookup->fits += total.fits - counts_host;
    for (uint32_t i = 0; i < count; i++) {
        const struct machine *m = &c->machines[best[i]];
        if (m != own || !counts_host) {
            (void)offer(c, m, m == own ? host : NULL, lookup);
        }
    }
}

/* The tree counts only machines without a booking. */
static void search_booked(const struct catalog *c, const struct shard *shard,
                          const struct machine *own, const struct catalog_host *host,
                          struct catalog_lookup *lookup)
{
    for (uint32_t i = shard->machines; i != CATALOG_NONE; i = c->machines[i].next) {
        const struct machine *m = &c->machines[i];
        if (m->booked_s != 0 && catalog_machine_matches(c, m, lookup->where)) {
            const uint64_t fits = offer(c, m, m == own ? host : NULL, lookup);
            lookup->machines += fits > 0;
            lookup->fits += fits;
        }
    }
}

bool catalog_may_have_teams(const struct catalog *c)
{
    catalog_sort(c);
    return team_sets_any(c->team_sets);
}

bool catalog_may_match(const struct catalog *c, uint32_t slice, const char *where)
{
    struct rooms_exceptions found;

    catalog_sort(c);
    if (!label_index_exceptions(c->label_index, where, &found) || found.has_base) {
        return true;
    }
    for (uint32_t i = 0; i < found.count; i++) {
        const struct machine *m = &c->machines[found.machines[i]];
        if (m->shard != CATALOG_NONE && c->slices[c->shards[m->shard].slice].tag == slice &&
            catalog_machine_matches(c, m, where)) {
            return true;
        }
    }
    return false;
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
            if (lookup->spec.until_ms != 0 && c->booked_count > 0) {
                search_booked(c, &c->shards[i], own, host, lookup);
            }
        } else if (own != NULL && own->shard == i &&
                   catalog_machine_matches(c, own, lookup->where)) {
            const uint64_t fits = offer(c, own, host, lookup);
            lookup->machines += fits > 0;
            lookup->fits += fits;
        }
    }
}
