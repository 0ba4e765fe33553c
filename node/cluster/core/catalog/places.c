#include "node/cluster/core/catalog/places.h"

#include "node/cluster/core/catalog/catalog_parts.h"
#include "node/cluster/core/catalog/lookup.h"
#include "proto/model/machine_filter.h"

uint32_t catalog_place_count(const struct catalog *c)
{
    return c->machine_places;
}

struct catalog_place catalog_place_read(const struct catalog *c, uint32_t place,
                                        struct catalog_machine *out)
{
    if (place >= c->machine_places || c->machines[place].shard == CATALOG_NONE) {
        return (struct catalog_place){.slice = 0};
    }
    const struct shard *shard = &c->shards[c->machines[place].shard];
    const uint32_t slice = c->slices[shard->slice].tag;

    catalog_machine_read(c, &c->machines[place], out);
    return (struct catalog_place){slice, catalog_slice_reachable(c, slice),
                                  &c->regions[shard->region]};
}

const char *catalog_place_name(const struct catalog *c, uint32_t place)
{
    return c->machines[place].name;
}

uint32_t catalog_place_of(const struct catalog *c, uint32_t slice, const char *name)
{
    const struct machine *m = catalog_machine_find(c, slice, name);

    return m != NULL ? (uint32_t)(m - c->machines) : CATALOG_NO_PLACE;
}

uint64_t catalog_layout(const struct catalog *c)
{
    return c->layout;
}

uint64_t catalog_change_count(const struct catalog *c)
{
    return c->change_count;
}

uint32_t catalog_change_at(const struct catalog *c, uint64_t number)
{
    return c->changes[number % CATALOG_CHANGES_KEPT];
}

static void add(const uint32_t *places, uint32_t count, uint64_t *set)
{
    for (uint32_t i = 0; i < count; i++) {
        set[places[i] / 64] |= UINT64_C(1) << places[i] % 64;
    }
}

void catalog_add_named(const struct catalog *c, const char *name, uint64_t *set)
{
    struct index_cursor at = index_search(&c->by_name, catalog_hash_name(c, name));

    for (uint32_t place; (place = index_next(&c->by_name, &at)) != UINT32_MAX;) {
        add(&place, 1, set);
    }
}

bool catalog_add_matching(const struct catalog *c, const char *where, uint64_t *set)
{
    struct rooms_exceptions found;

    catalog_sort(c);
    if (!label_index_exceptions(c->label_index, where, &found) || found.has_base) {
        return false;
    }
    add(found.machines, found.count, set);
    return true;
}

void catalog_add_best(const struct catalog *c, const struct placing_spec *spec, unsigned order,
                      uint32_t count, uint64_t *set)
{
    const struct vm_terms terms = {.whole = spec->whole, .devices = spec->devices};
    const struct reservation needs = spec->whole ? (struct reservation){0, 1} : RESERVED(spec);
    char filter[ROOMS_FILTER_SIZE];
    struct rooms_query q = {.filter = machine_filter_format(spec->where, &terms, filter),
                            .least = packing_takes_least(spec->packing, spec->whole),
                            .order = order};
    uint32_t best[CANDIDATES_MAX];

    catalog_sort(c);
    q.more = team_sets_admitting(c->team_sets, spec->teams);
    for (uint32_t i = 0; i < c->shard_places; i++) {
        if (c->shards[i].slice != CATALOG_NONE) {
            q.wanted =
                catalog_room(c, &c->shards[i], GROUP_OPEN, needs.millicores, needs.memory_bytes);
            add(best,
                rooms_rank(c->search, &q, best, count < CANDIDATES_MAX ? count : CANDIDATES_MAX),
                set);
        }
    }
}
