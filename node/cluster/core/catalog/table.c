/*
 * table - the machines of a catalog, their shards and what is summed up over both.
 */
#include <string.h>
#include <strings.h>

#include "node/cluster/core/catalog/catalog_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/machine.h"

/* --- shards --- */

void catalog_region_refresh(struct catalog *c, uint32_t region)
{
    int64_t most = 0;

    for (uint32_t i = c->region_shards[region]; i != CATALOG_NONE; i = c->shards[i].region_next) {
        int64_t stale_ms = c->slices[c->shards[i].slice].state.stale_ms;
        most = stale_ms > most ? stale_ms : most;
    }
    c->regions[region].stale_ms = most;
}

static struct shard *shard_find(const struct catalog *c, const struct slice *s, uint32_t region)
{
    uint32_t i = s->shards;

    while (i != CATALOG_NONE && c->shards[i].region != region) {
        i = c->shards[i].slice_next;
    }
    return i != CATALOG_NONE ? &c->shards[i] : NULL;
}

/* There is always room: a shard has a machine, and there is room for as many. */
static struct shard *shard_add(struct catalog *c, struct slice *s, uint32_t region)
{
    uint32_t place = c->shard_free;

    if (place != CATALOG_NONE) {
        c->shard_free = c->shards[place].slice_next;
    } else {
        place = c->shard_places++;
        FLY_CHECK(place < c->config.machines_max);
    }
    struct shard *shard = &c->shards[place];
    *shard = (struct shard){.slice = (uint32_t)(s - c->slices),
                            .region = region,
                            .machines = CATALOG_NONE,
                            .region_next = c->region_shards[region],
                            .region_prev = CATALOG_NONE,
                            .slice_next = s->shards,
                            .slice_prev = CATALOG_NONE};
    if (shard->region_next != CATALOG_NONE) {
        c->shards[shard->region_next].region_prev = place;
    }
    if (shard->slice_next != CATALOG_NONE) {
        c->shards[shard->slice_next].slice_prev = place;
    }
    c->region_shards[region] = place;
    s->shards = place;
    if (s->state.stale_ms > c->regions[region].stale_ms) {
        c->regions[region].stale_ms = s->state.stale_ms;
    }
    return shard;
}

static void shard_drop(struct catalog *c, struct shard *shard)
{
    uint32_t place = (uint32_t)(shard - c->shards);

    if (shard->region_next != CATALOG_NONE) {
        c->shards[shard->region_next].region_prev = shard->region_prev;
    }
    if (shard->region_prev != CATALOG_NONE) {
        c->shards[shard->region_prev].region_next = shard->region_next;
    } else {
        c->region_shards[shard->region] = shard->region_next;
    }
    if (shard->slice_next != CATALOG_NONE) {
        c->shards[shard->slice_next].slice_prev = shard->slice_prev;
    }
    if (shard->slice_prev != CATALOG_NONE) {
        c->shards[shard->slice_prev].slice_next = shard->slice_next;
    } else {
        c->slices[shard->slice].shards = shard->slice_next;
    }
    catalog_region_refresh(c, shard->region);
    *shard = (struct shard){.slice = CATALOG_NONE, .slice_next = c->shard_free};
    c->shard_free = place;
}

struct room catalog_room(const struct catalog *c, const struct shard *shard, enum catalog_group of,
                         uint64_t millicores, uint64_t memory_bytes)
{
    const uint32_t group[2] = {(uint32_t)(shard - c->shards), of};
    struct room room = {.cores = millicores < UINT32_MAX ? (uint32_t)millicores : UINT32_MAX,
                        .memory_bytes = memory_bytes};

    memcpy(room.region, group, sizeof group);
    return room;
}

static enum catalog_group group_of(const struct machine *m)
{
    if (m->cordoned || m->withheld) {
        return GROUP_CLOSED;
    }
    return m->booked_s != 0 ? GROUP_BOOKED : GROUP_OPEN;
}

void catalog_sort(const struct catalog *c)
{
    while (c->order->unsorted_count > 0) {
        const uint32_t place = c->order->unsorted[--c->order->unsorted_count];
        struct machine *m = &c->machines[place];
        if (m->unsorted) { /* otherwise it was dropped */
            struct room room = catalog_room(c, &c->shards[m->shard], group_of(m),
                                            MILLICORES_FREE(m), m->memory_free_bytes);
            room.section = team_sets_put(c->team_sets, place, c->label_sets[m->label_set].text);
            rooms_put(&c->order->rooms, place, &room);
            m->unsorted = false;
            label_index_put(c->label_index, place, c->label_sets[m->label_set].text, m->name);
        }
    }
}

/* --- machines --- */

struct machine *catalog_machine_find(const struct catalog *c, uint32_t tag, const char *name)
{
    struct index_cursor at = index_search(&c->by_name, catalog_hash_name(c, name));

    for (;;) {
        uint32_t place = index_next(&c->by_name, &at);
        if (place == UINT32_MAX) {
            return NULL;
        }
        struct machine *m = &c->machines[place];
        if (c->slices[c->shards[m->shard].slice].tag == tag && strcmp(m->name, name) == 0) {
            return m;
        }
    }
}

static void count_in_region(struct catalog *c, const struct machine *m, bool in)
{
    struct shard *shard = &c->shards[m->shard];
    struct catalog_region *r = &c->regions[shard->region];
    const uint64_t sign = in ? 1 : UINT64_MAX; /* modulo 2^64: adding all ones takes away */
    const uint64_t free_sign = m->cordoned ? 0 : sign;

    shard->counted += (uint32_t)sign;
    shard->withheld += m->withheld ? (uint32_t)sign : 0;
    r->machines += (uint32_t)sign;
    r->cordoned += m->cordoned ? (uint32_t)sign : 0;
    r->cores_total += sign * m->cores;
    r->cores_free += free_sign * m->cores_free;
    r->extra_millicores_free += free_sign * m->extra_millicores_free;
    r->memory_total_bytes += sign * m->memory_bytes;
    r->memory_free_bytes += free_sign * m->memory_free_bytes;
}

static uint32_t copy_rank(const struct catalog *c, const struct machine *m)
{
    return machine_copy_rank(m->memory_free_bytes < m->memory_bytes, m->cordoned,
                             c->slices[c->shards[m->shard].slice].tag);
}

/* Lets exactly one copy of the machine count in the regions' sums. */
static void count_once(struct catalog *c, const char *name)
{
    struct index_cursor at = index_search(&c->by_name, catalog_hash_name(c, name));
    struct machine *best = NULL;

    for (uint32_t place; (place = index_next(&c->by_name, &at)) != UINT32_MAX;) {
        struct machine *m = &c->machines[place];
        if (strcmp(m->name, name) != 0) {
            continue;
        }
        if (!m->uncounted) {
            count_in_region(c, m, false);
        }
        m->uncounted = true;
        m->has_copies = best != NULL;
        if (best != NULL) {
            best->has_copies = true;
        }
        best = best == NULL || copy_rank(c, m) > copy_rank(c, best) ? m : best;
    }
    if (best != NULL) {
        best->uncounted = false;
        count_in_region(c, best, true);
    }
}

void catalog_count(struct catalog *c, const struct machine *m, bool in)
{
    struct shard *shard = &c->shards[m->shard];
    struct catalog_slice_sums *s = &c->slices[shard->slice].sums;
    uint64_t sign = in ? 1 : UINT64_MAX;
    uint64_t free_sign = m->cordoned ? 0 : sign;

    if (!m->uncounted) {
        count_in_region(c, m, in);
    }
    if (!in) { /* also before a machine is dropped */
        catalog_note_change(c, m);
    }
    if (in && m->has_copies) {
        count_once(c, m->name);
    }
    s->cordoned += m->cordoned ? (uint32_t)sign : 0;
    s->cores_total += sign * m->cores;
    s->cores_free += free_sign * m->cores_free;
    s->extra_millicores_free += free_sign * m->extra_millicores_free;
    s->memory_total_bytes += sign * m->memory_bytes;
    s->memory_free_bytes += free_sign * m->memory_free_bytes;
    if (in && !m->unsorted) {
        c->machines[m - c->machines].unsorted = true;
        c->order->unsorted[c->order->unsorted_count++] = (uint32_t)(m - c->machines);
        if (c->order->unsorted_count == UNSORTED_MAX) {
            catalog_sort(c);
        }
    }
}

static uint32_t take_place(struct catalog *c)
{
    uint32_t place = c->machine_free;

    if (place != CATALOG_NONE) {
        c->machine_free = c->machines[place].next;
        return place;
    }
    if (c->machine_places == c->config.machines_max) {
        return CATALOG_NONE;
    }
    return c->machine_places++;
}

/* Without any cores or memory yet; NULL: a table is full, and nothing was changed but for a bare
 * region. */
static struct machine *machine_add(struct catalog *c, struct slice *s, const char *name,
                                   const char *region_code)
{
    uint32_t region = catalog_region_place(c, region_code);

    if (region == c->region_count) {
        struct catalog_region bare = {.status = "operational"};
        (void)fly_copy_string(bare.code, sizeof bare.code, region_code);
        if (catalog_put_region(c, &bare) != FLY_OK) {
            return NULL;
        }
    }
    uint32_t place = take_place(c);
    if (place == CATALOG_NONE) {
        return NULL;
    }
    struct shard *shard = shard_find(c, s, region);
    if (shard == NULL) {
        shard = shard_add(c, s, region);
    }
    struct machine *m = &c->machines[place];
    *m = (struct machine){.shard = (uint32_t)(shard - c->shards),
                          .next = shard->machines,
                          .prev = CATALOG_NONE,
                          .generation = s->generation,
                          .uncounted = true};
    (void)fly_copy_string(m->name, sizeof m->name, name);
    if (m->next != CATALOG_NONE) {
        c->machines[m->next].prev = place;
    }
    shard->machines = place;
    shard->count++;
    index_add(&c->by_name, catalog_hash_name(c, m->name), place);
    count_once(c, m->name);
    s->sums.machines++;
    c->version++;
    c->layout++;
    return m;
}

void catalog_machine_drop(struct catalog *c, struct machine *m)
{
    uint32_t place = (uint32_t)(m - c->machines);
    struct shard *shard = &c->shards[m->shard];

    catalog_doubt_lease(c, m);
    catalog_describe(c, m, NULL, NULL);
    c->booked_count -= m->booked_s != 0;
    catalog_set_care(c, m, NULL);
    index_drop(&c->by_name, catalog_hash_name(c, m->name), place);
    if (m->next != CATALOG_NONE) {
        c->machines[m->next].prev = m->prev;
    }
    if (m->prev != CATALOG_NONE) {
        c->machines[m->prev].next = m->next;
    } else {
        shard->machines = m->next;
    }
    rooms_put(&c->order->rooms, place, NULL);
    shard->count--;
    if (m->has_copies) {
        count_once(c, m->name);
    }
    c->slices[shard->slice].sums.machines--;
    if (shard->machines == CATALOG_NONE) {
        shard_drop(c, shard);
    }
    *m = (struct machine){.shard = CATALOG_NONE, .next = c->machine_free};
    c->machine_free = place;
    c->version++;
    c->layout++;
}

void catalog_drop_older(struct catalog *c, const struct slice *s, uint32_t generation)
{
    uint32_t shard = s->shards;

    while (shard != CATALOG_NONE) {
        uint32_t next_shard = c->shards[shard].slice_next;
        uint32_t i = c->shards[shard].machines;
        while (i != CATALOG_NONE) {
            struct machine *m = &c->machines[i];
            i = m->next;
            if (generation == 0 || m->generation != generation) {
                catalog_count(c, m, false);
                catalog_machine_drop(c, m);
            }
        }
        shard = next_shard;
    }
}

struct machine *catalog_machine_in(struct catalog *c, struct slice *s, const char *name,
                                   const char *region)
{
    struct machine *m = catalog_machine_find(c, s->tag, name);

    if (m != NULL && strcasecmp(c->regions[c->shards[m->shard].region].code, region) != 0) {
        catalog_count(c, m, false); /* taken out and put in elsewhere since */
        catalog_machine_drop(c, m);
        m = NULL;
    }
    return m != NULL ? m : machine_add(c, s, name, region);
}
