/*
 * choose - what is asked of the catalog: which slices a launch may try, where else there is room.
 */
#include <string.h>

#include "node/cluster/core/catalog/catalog.h"
#include "node/cluster/core/catalog/catalog_parts.h"
#include "node/cluster/core/catalog/lookup.h"
#include "proto/base/check.h"
#include "proto/model/machine.h"
#include "proto/model/machine_filter.h"
#include "proto/model/preference.h"
#include "proto/model/teams.h"

/* How far a slice's owner may be relied on. */
enum trust { NOT_PLACED, DOUBTFUL, LIVE };

static enum trust slice_trust(const struct slice *s)
{
    if (!s->state.placeable) {
        return NOT_PLACED;
    }
    return s->state.doubtful || s->state.stale_ms > CATALOG_STALE_MS ? DOUBTFUL : LIVE;
}

static bool reachable(const struct slice *s)
{
    return s->state.placeable && s->state.stale_ms < CATALOG_SILENT_MS;
}

bool catalog_slice_reachable(const struct catalog *c, uint32_t slice)
{
    const struct slice *s = catalog_slice_find(c, slice);

    return s != NULL && reachable(s);
}

static bool unheard(const struct slice *s)
{
    const bool never = s->state.stale_ms == INT64_MAX;

    return s->sums.machines == 0 ? never || s->state.changing : never && s->state.changing;
}

bool catalog_slice_unheard(const struct catalog *c, uint32_t slice)
{
    const struct slice *s = catalog_slice_find(c, slice);

    return s != NULL && unheard(s);
}

uint32_t catalog_region_unreachable(const struct catalog *c, uint32_t i)
{
    uint32_t machines = 0;

    FLY_CHECK(i < c->region_count);
    for (uint32_t at = c->region_shards[i]; at != CATALOG_NONE; at = c->shards[at].region_next) {
        machines += reachable(&c->slices[c->shards[at].slice]) ? c->shards[at].withheld
                                                               : c->shards[at].counted;
    }
    return machines;
}

static const struct machine *host_of(const struct catalog *c, const struct shard *shard,
                                     const struct catalog_wish *wish)
{
    const uint32_t tag = c->slices[shard->slice].tag;
    const char *name = wish->host_of != NULL ? wish->host_of(wish->user, tag) : NULL;

    return name != NULL ? catalog_machine_find(c, tag, name) : NULL;
}

/* The machine that the wish cannot have because it is a host; NULL: none. */
static const struct machine *barred_host(const struct catalog *c, const struct shard *shard,
                                         const struct catalog_wish *wish)
{
    return wish->terms != NULL && wish->terms->whole ? host_of(c, shard, wish) : NULL;
}

static uint32_t first_shard(const struct catalog *c, const char *region)
{
    const uint32_t place = catalog_region_place(c, region);

    return place < c->region_count ? c->region_shards[place] : CATALOG_NONE;
}

static struct placing_spec spec_of(const struct catalog_wish *wish)
{
    struct placing_spec spec = {.cores = wish->cores,
                                .memory_bytes = wish->memory_bytes,
                                .where = wish->where,
                                .teams = wish->teams,
                                .until_ms = wish->until_ms};

    if (wish->terms != NULL) {
        spec.whole = wish->terms->whole;
        spec.devices = wish->terms->devices;
    }
    return spec;
}

/* `host` is the machine that the request cannot have whole, or NULL. */
static struct placing_verdict judge(const struct catalog *c, const struct machine *m,
                                    const struct machine *host, const struct placing_spec *spec)
{
    struct placing_machine machine = catalog_machine_facts(c, m);

    machine.is_host = m == host;
    machine.unreachable = m->withheld || !reachable(&c->slices[c->shards[m->shard].slice]);
    return placing_judge(&machine, spec);
}

static void add_sizes(const struct catalog *c, const struct shard *shard,
                      const struct catalog_wish *wish, struct catalog_sizes *out)
{
    const uint32_t too_small = PLACING_BIT(PLACING_CORES) | PLACING_BIT(PLACING_MEMORY);
    const struct placing_spec spec = spec_of(wish);
    const struct machine *host = barred_host(c, shard, wish);

    for (uint32_t i = shard->machines; i != CATALOG_NONE; i = c->machines[i].next) {
        const struct machine *m = &c->machines[i];
        const uint32_t lacks = judge(c, m, host, &spec).lacks;
        if ((lacks & PLACING_UNSUITED & ~too_small) != 0) {
            continue;
        }
        const bool fits = (lacks & too_small) == 0;
        if (wish->visit != NULL) {
            wish->visit(wish->visitor, m->name, m->cores, m->memory_bytes, catalog_devices(c, m));
        }
        out->machines++;
        out->cores_max = m->cores > out->cores_max ? m->cores : out->cores_max;
        out->memory_max_bytes =
            m->memory_bytes > out->memory_max_bytes ? m->memory_bytes : out->memory_max_bytes;
        out->cordoned |= fits && m->cordoned;
        if (fits && !m->cordoned && (lacks & PLACING_BIT(PLACING_UNREACHABLE)) == 0) {
            out->open = true;
        } else if (fits && !m->cordoned) {
            out->silent = c->slices[shard->slice].tag;
        }
    }
}

struct catalog_sizes catalog_region_sizes(const struct catalog *c, const char *region,
                                          uint32_t cores, uint64_t memory_bytes)
{
    return catalog_matching_sizes(c, region, "", cores, memory_bytes);
}

struct catalog_sizes catalog_matching_sizes(const struct catalog *c, const char *region,
                                            const char *where, uint32_t cores,
                                            uint64_t memory_bytes)
{
    const struct catalog_wish wish = {
        .where = where, .teams = TEAMS_ALL, .cores = cores, .memory_bytes = memory_bytes};

    return catalog_wish_sizes(c, region, &wish);
}

struct catalog_sizes catalog_wish_sizes(const struct catalog *c, const char *region,
                                        const struct catalog_wish *wish)
{
    uint32_t place = catalog_region_place(c, region);
    struct catalog_sizes out = {.machines = 0};

    for (uint32_t i = place < c->region_count ? c->region_shards[place] : CATALOG_NONE;
         i != CATALOG_NONE; i = c->shards[i].region_next) {
        add_sizes(c, &c->shards[i], wish, &out);
    }
    for (uint32_t i = 0; i < c->slice_places; i++) {
        const struct slice *s = &c->slices[i];
        out.changing |= s->tag != 0 && s->state.changing;
        if (s->tag != 0 && out.silent == 0 && (unheard(s) || s->state.changing)) {
            out.silent = s->tag;
        }
    }
    return out;
}

void catalog_judge_region(const struct catalog *c, const char *region,
                          const struct catalog_wish *wish, const struct placing_spec *spec,
                          catalog_judged *visit, void *user)
{
    for (uint32_t s = first_shard(c, region); s != CATALOG_NONE; s = c->shards[s].region_next) {
        const struct machine *host = barred_host(c, &c->shards[s], wish);
        for (uint32_t i = c->shards[s].machines; i != CATALOG_NONE; i = c->machines[i].next) {
            const struct placing_verdict verdict = judge(c, &c->machines[i], host, spec);
            visit(user, c->machines[i].name, &verdict);
        }
    }
}

bool catalog_region_offline(const struct catalog_region *region)
{
    return region != NULL && strcmp(region->status, "offline") == 0;
}

/* `any` and hints leave other regions out. */
bool catalog_region_open(const struct catalog_region *region)
{
    return strcmp(region->status, "maintenance") != 0 && !catalog_region_offline(region);
}

/* The open machine with the most free cores, and then memory; NULL: there is none. */
static const struct machine *shard_best(const struct catalog *c, const struct shard *shard)
{
    const struct room open = catalog_room(c, shard, GROUP_OPEN, 0, 0);

    catalog_sort(c);
    const uint32_t best = rooms_last(&c->order->rooms, &open);
    return best != CATALOG_NONE ? &c->machines[best] : NULL;
}

/* Whether a machine of the shard seems to have room. */
static bool shard_fits(const struct catalog *c, const struct shard *shard, uint32_t cores,
                       uint64_t memory_bytes)
{
    const struct room wanted =
        catalog_room(c, shard, GROUP_OPEN, (uint64_t)cores * MILLICORES, memory_bytes);
    const uint32_t last = rooms_last(&c->order->rooms, &wanted);
    const struct machine *best = last != CATALOG_NONE ? &c->machines[last] : NULL;

    /* Any machine with room settles the question, and the formerly best one usually has some. */
    if (best != NULL && !best->cordoned && !best->withheld && best->booked_s == 0 &&
        best->cores_free >= cores && best->memory_free_bytes >= memory_bytes) {
        return true;
    }
    best = shard_best(c, shard);
    return best != NULL && best->cores_free >= cores &&
           (best->memory_free_bytes >= memory_bytes ||
            rooms_find(&c->order->rooms, &wanted, false) != CATALOG_NONE);
}

/* Those of one trust behind the `found` that are in. */
static uint32_t add_slices(const struct catalog *c, uint32_t region, enum trust trust,
                           struct catalog_candidate *out, uint32_t found, uint32_t out_max)
{
    for (uint32_t i = c->region_shards[region]; i != CATALOG_NONE && found < out_max;
         i = c->shards[i].region_next) {
        struct shard *shard = &c->shards[i];
        const struct slice *s = &c->slices[shard->slice];
        const struct machine *best = shard_best(c, shard);
        if (slice_trust(s) == trust && best != NULL) {
            out[found++] =
                (struct catalog_candidate){.slice = s->tag,
                                           .cores_free_max = best->cores_free,
                                           .memory_free_max_bytes = best->memory_free_bytes,
                                           .doubtful = trust == DOUBTFUL};
        }
    }
    return found;
}

uint32_t catalog_slices(const struct catalog *c, const char *region, struct catalog_candidate *out,
                        uint32_t out_max)
{
    uint32_t place = catalog_region_place(c, region);

    FLY_CHECK(out_max <= CATALOG_CANDIDATES_MAX);
    if (place == c->region_count) {
        return 0;
    }
    uint32_t found = add_slices(c, place, LIVE, out, 0, out_max);
    return add_slices(c, place, DOUBTFUL, out, found, out_max);
}

/* Squared distance on the equirectangular projection, in degrees of latitude: orders places well
 * enough for a hint. */
static double distance(const struct catalog_region *a, const struct catalog_region *b)
{
    double north = a->latitude - b->latitude;
    double east = a->longitude - b->longitude;

    east = east > 180 ? east - 360 : east < -180 ? east + 360 : east;
    double shrink = 1 - (a->latitude + b->latitude) * (a->latitude + b->latitude) / 32400;
    return north * north + east * east * shrink;
}

static bool region_fits(const struct catalog *c, uint32_t region, uint32_t cores,
                        uint64_t memory_bytes)
{
    for (uint32_t i = c->region_shards[region]; i != CATALOG_NONE; i = c->shards[i].region_next) {
        struct shard *shard = &c->shards[i];
        if (slice_trust(&c->slices[shard->slice]) != NOT_PLACED &&
            shard_fits(c, shard, cores, memory_bytes)) {
            return true;
        }
    }
    return false;
}

uint32_t catalog_near(const struct catalog *c, const char *region, uint32_t cores,
                      uint64_t memory_bytes, const struct catalog_region **out, uint32_t max)
{
    const struct catalog_region *from = catalog_region_find(c, region);
    uint32_t count = 0;

    for (uint32_t i = 0; i < c->region_count; i++) {
        const struct catalog_region *r = &c->regions[i];
        uint32_t at = count;
        while (at > 0 && from != NULL && distance(from, r) < distance(from, out[at - 1])) {
            at--;
        }
        if (at == max || r == from || r->cores_free < cores || !catalog_region_open(r) ||
            !region_fits(c, i, cores, memory_bytes)) {
            continue;
        }
        count += count < max;
        memmove(out + at + 1, out + at, (count - at - 1) * sizeof(const struct catalog_region *));
        out[at] = r;
    }
    return count;
}

const struct catalog_region *catalog_nearest_fit(const struct catalog *c, const char *region,
                                                 uint32_t cores, uint64_t memory_bytes)
{
    const struct catalog_region *best = NULL;

    return catalog_region_find(c, region) != NULL &&
                   catalog_near(c, region, cores, memory_bytes, &best, 1) > 0
               ? best
               : NULL;
}

const struct catalog_region *catalog_slice_fits(const struct catalog *c, uint32_t slice,
                                                uint32_t cores, uint64_t memory_bytes)
{
    const struct slice *s = catalog_slice_find(c, slice);

    for (uint32_t i = s != NULL && slice_trust(s) != NOT_PLACED ? s->shards : CATALOG_NONE;
         i != CATALOG_NONE; i = c->shards[i].slice_next) {
        if (shard_fits(c, &c->shards[i], cores, memory_bytes)) {
            return &c->regions[c->shards[i].region];
        }
    }
    return NULL;
}

/* Keeps each of a stream with the same chance (Vitter, algorithm R). */
struct reservoir {
    uint32_t kept[CATALOG_CHOICES_MAX];
    uint32_t count;
    uint32_t seen;
};

static void reservoir_offer(struct reservoir *r, uint32_t slice, struct fly_rng *rng, uint32_t max)
{
    r->seen++;
    if (r->count < max) {
        r->kept[r->count++] = slice;
        return;
    }
    uint64_t at = fly_rng_below(rng, r->seen);
    if (at < max) {
        r->kept[at] = slice;
    }
}

/* Moves what was kept behind out[chosen], in random order: the stream's order shows in the places
 * of a reservoir. */
static uint32_t reservoir_pour(struct reservoir *r, struct fly_rng *rng, uint32_t *out,
                               uint32_t chosen, uint32_t max)
{
    while (r->count > 0 && chosen < max) {
        uint32_t pick = (uint32_t)fly_rng_below(rng, r->count);
        out[chosen++] = r->kept[pick];
        r->kept[pick] = r->kept[--r->count];
    }
    return chosen;
}

uint32_t catalog_choose(const struct catalog *c, const char *region, uint32_t cores,
                        uint64_t memory_bytes, struct fly_rng *rng, uint32_t *out, uint32_t count)
{
    uint32_t place = catalog_region_place(c, region);
    struct reservoir live = {.count = 0};
    struct reservoir doubtful = {.count = 0};

    FLY_CHECK(count >= 1 && count <= CATALOG_CHOICES_MAX);
    if (place == c->region_count) {
        return 0;
    }
    for (uint32_t i = c->region_shards[place]; i != CATALOG_NONE; i = c->shards[i].region_next) {
        struct shard *shard = &c->shards[i];
        const struct slice *s = &c->slices[shard->slice];
        enum trust trust = slice_trust(s);
        if (trust != NOT_PLACED && shard_fits(c, shard, cores, memory_bytes)) {
            reservoir_offer(trust == LIVE ? &live : &doubtful, s->tag, rng, count);
        }
    }
    uint32_t chosen = reservoir_pour(&live, rng, out, 0, count);
    return reservoir_pour(&doubtful, rng, out, chosen, count);
}

/* Keeps the `count` slices with the highest ranks in order, and returns how many it has. */
static uint32_t insert_ranked(uint64_t *ranks, uint32_t *out, uint32_t chosen, uint32_t count,
                              uint64_t rank, uint32_t tag)
{
    uint32_t at = chosen;

    for (; at > 0 && ranks[at - 1] < rank; at--) {
        if (at < count) {
            ranks[at] = ranks[at - 1];
            out[at] = out[at - 1];
        }
    }
    if (at < count) {
        ranks[at] = rank;
        out[at] = tag;
        chosen += chosen < count;
    }
    return chosen;
}

uint32_t catalog_choose_best(const struct catalog *c, const char *region, uint32_t cores,
                             uint64_t memory_bytes, bool least, uint32_t home, struct fly_rng *rng,
                             uint32_t *out, uint32_t count)
{
    uint32_t place = catalog_region_place(c, region);
    uint64_t ranks[CATALOG_CHOICES_MAX]; /* of those chosen */
    uint32_t chosen = 0;

    FLY_CHECK(count >= 1 && count <= CATALOG_CHOICES_MAX);
    for (uint32_t i = place < c->region_count ? c->region_shards[place] : CATALOG_NONE;
         i != CATALOG_NONE; i = c->shards[i].region_next) {
        struct shard *shard = &c->shards[i];
        const struct slice *s = &c->slices[shard->slice];
        enum trust trust = slice_trust(s);
        if (trust == NOT_PLACED || !shard_fits(c, shard, cores, memory_bytes)) {
            continue;
        }
        uint32_t free_cores = shard_best(c, shard)->cores_free;
        uint64_t rank = (uint64_t)(trust == LIVE) << 63 |
                        (uint64_t)(least ? UINT32_MAX - free_cores : free_cores) << 31 |
                        (uint64_t)(s->tag == home) << 30 | fly_rng_below(rng, 1 << 30);
        chosen = insert_ranked(ranks, out, chosen, count, rank, s->tag);
    }
    return chosen;
}

uint32_t catalog_add_others(const struct catalog *c, const char *region, uint32_t *out,
                            uint32_t chosen, uint32_t max)
{
    uint32_t place = catalog_region_place(c, region);
    uint32_t count = chosen;

    for (uint32_t i = place < c->region_count ? c->region_shards[place] : CATALOG_NONE;
         i != CATALOG_NONE && count < max; i = c->shards[i].region_next) {
        const struct slice *s = &c->slices[c->shards[i].slice];
        uint32_t at = 0;
        while (at < chosen && out[at] != s->tag) {
            at++;
        }
        if (at == chosen && slice_trust(s) == LIVE) {
            out[count++] = s->tag;
        }
    }
    return count;
}

/* --- launches with conditions --- */

static bool is_other_machine(const void *user, uint32_t machine)
{
    return machine != *(const uint32_t *)user;
}

enum { AGE_BITS = 22, CHANCE_BITS = 6, PLAIN_CHANCE_BITS = 30 };
_Static_assert(2 + PREFERENCE_MERIT_BITS + AGE_BITS + 1 + CHANCE_BITS <= 64, "a rank fits");

/* Equal machines of different slices take turns too. */
static uint64_t reservation_merit(const struct catalog *c, const struct machine *m,
                                  const struct preference *preference)
{
    const uint64_t oldest = (UINT64_C(1) << AGE_BITS) - 1;
    const uint64_t age = m->used != 0 && c->uses - m->used < oldest ? c->uses - m->used : oldest;

    return preference_merit(preference, catalog_devices(c, m), MILLICORES_FREE(m)) << AGE_BITS |
           age;
}

static struct preference preference_of_wish(const struct catalog_wish *wish)
{
    return preference_of(wish->terms, wish->packing, (uint64_t)wish->cores * MILLICORES);
}

static void describe_machine(const void *catalog, uint32_t machine, struct preference_machine *out)
{
    const struct catalog *c = catalog;

    out->devices = *catalog_devices(c, &c->machines[machine]);
    out->millicores = MILLICORES_FREE(&c->machines[machine]);
}

struct gap {
    const struct catalog *catalog;
    const struct machine *host;
    struct placing_spec spec;
};

/* The caller has decided how far it trusts the slice. */
static bool lacks_nothing(const void *user, uint32_t machine)
{
    const struct gap *gap = user;
    const struct catalog *c = gap->catalog;

    return (judge(c, &c->machines[machine], gap->host, &gap->spec).lacks &
            ~PLACING_BIT(PLACING_UNREACHABLE)) == 0;
}

/* Whether a booked machine takes the VM before its booking. */
static bool has_gap(const struct catalog *c, const struct shard *shard,
                    const struct catalog_wish *wish, struct rooms_query q)
{
    const struct gap gap = {c, barred_host(c, shard, wish), spec_of(wish)};
    uint32_t best = 0;

    q.wanted = catalog_room(c, shard, GROUP_BOOKED, q.wanted.cores, q.wanted.memory_bytes);
    q.accepts = lacks_nothing;
    q.user = &gap;
    return rooms_rank(c->search, &q, &best, 1) > 0;
}

/* *merit is higher for a shard whose best matching machine suits the packing better. */
static enum catalog_match shard_match(const struct catalog *c, const struct shard *shard,
                                      const struct catalog_wish *wish, uint64_t *merit)
{
    const bool placeable = slice_trust(&c->slices[shard->slice]) != NOT_PLACED;
    const struct preference preference = preference_of_wish(wish);
    const unsigned order = preference.order;
    const struct machine *host = order != 0 ? host_of(c, shard, wish) : NULL;
    const uint32_t barred = host != NULL ? (uint32_t)(host - c->machines) : CATALOG_NONE;
    char filter[ROOMS_FILTER_SIZE];
    struct rooms_query q = {
        .wanted = catalog_room(c, shard, GROUP_OPEN, (uint64_t)wish->cores * MILLICORES,
                               wish->memory_bytes),
        .filter = machine_filter_format(wish->where, wish->terms, filter),
        .least = packing_takes_least(wish->packing, wish->terms != NULL && wish->terms->whole),
        .order = order,
        .accepts = host != NULL ? is_other_machine : NULL,
        .user = &barred};
    uint32_t best = 0;

    *merit = 0;
    catalog_sort(c);
    q.more = team_sets_admitting(c->team_sets, wish->teams);
    if (placeable && preference_search(&preference, c->search, q, describe_machine, c, &best)) {
        const uint32_t free = c->machines[best].cores_free;
        const uint32_t cores = free < UINT16_MAX ? free : UINT16_MAX;
        if (order != 0) {
            *merit = reservation_merit(c, &c->machines[best], &preference);
        } else if (wish->packing != PACKING_NONE) {
            *merit = q.least ? UINT16_MAX - cores : cores;
        }
        return CATALOG_MATCH_FITS;
    }
    if (placeable && wish->until_ms != 0 && has_gap(c, shard, wish, q)) {
        return CATALOG_MATCH_FITS;
    }
    q.accepts = barred_host(c, shard, wish) != NULL ? is_other_machine : NULL;
    if (placeable && host != NULL && q.accepts == NULL && rooms_rank(c->search, &q, &best, 1) > 0) {
        return CATALOG_MATCH_FITS; /* a share gets a host only for want of other machines */
    }
    q.order = 0;
    q.filter = wish->where;
    for (enum catalog_group group = GROUP_OPEN; group < GROUP_COUNT; group++) {
        q.wanted = catalog_room(c, shard, group, 0, 0);
        if (rooms_rank(c->search, &q, &best, 1) > 0) {
            return CATALOG_MATCH_FULL;
        }
    }
    return CATALOG_NO_MATCH;
}

enum catalog_match catalog_region_match(const struct catalog *c, const char *region,
                                        const struct catalog_wish *wish)
{
    enum catalog_match best = CATALOG_NO_MATCH;
    uint64_t merit = 0;

    for (uint32_t i = first_shard(c, region); i != CATALOG_NONE && best != CATALOG_MATCH_FITS;
         i = c->shards[i].region_next) {
        const enum catalog_match match = shard_match(c, &c->shards[i], wish, &merit);
        best = match > best ? match : best;
    }
    return best;
}

uint32_t catalog_choose_matching(const struct catalog *c, const char *region,
                                 const struct catalog_wish *wish, struct fly_rng *rng,
                                 uint32_t *out, uint32_t max, uint32_t *likely)
{
    const unsigned chance_bits =
        preference_of_wish(wish).order != 0 ? CHANCE_BITS : PLAIN_CHANCE_BITS;
    uint64_t ranks[CATALOG_CHOICES_MAX];
    uint32_t chosen = 0;

    FLY_CHECK(max >= 1 && max <= CATALOG_CHOICES_MAX);
    *likely = 0;
    for (uint32_t i = first_shard(c, region); i != CATALOG_NONE; i = c->shards[i].region_next) {
        const struct slice *s = &c->slices[c->shards[i].slice];
        const bool live = slice_trust(s) == LIVE;
        uint64_t merit = 0;
        const enum catalog_match match = shard_match(c, &c->shards[i], wish, &merit);
        const bool fits = match == CATALOG_MATCH_FITS;
        if (fits || (match == CATALOG_MATCH_FULL && live)) {
            const uint64_t rank = (uint64_t)fits << 63 | (uint64_t)live << 62 |
                                  merit << (chance_bits + 1) |
                                  (uint64_t)(s->tag == wish->home) << chance_bits |
                                  fly_rng_below(rng, UINT64_C(1) << chance_bits);
            chosen = insert_ranked(ranks, out, chosen, max, rank, s->tag);
            *likely += fits && *likely < max;
        }
    }
    return chosen;
}
