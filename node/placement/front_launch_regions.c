/*
 * front_launch_regions - which regions a launch tries, in the order of its user's wish.
 */
#include <stdio.h>
#include <string.h>

#include "node/admin/row_status.h"
#include "node/placement/front_times.h"
#include "node/placement/front_where.h"
#include "node/placement/launch.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "proto/base/bytes.h"

enum { NEAR_MAX = 64, UNLIKELY_MAX = 4 };

/* Each region once, as many as there is room for. */
static void add(struct launch_spec *spec, const char *code)
{
    for (uint32_t i = 0; i < spec->region_count; i++) {
        if (strcmp(spec->regions[i].code, code) == 0) {
            return;
        }
    }
    if (spec->region_count < REGION_LIST_MAX) {
        (void)fly_copy_string(spec->regions[spec->region_count++].code, FLY_REGION_SIZE, code);
    }
}

/* Regions that seem full, since the catalog lags behind a destroy: a few, for calls are bounded. */
static void add_unlikely(const struct front *f, struct launch_spec *spec)
{
    const struct catalog *c = f->config.catalog;
    const uint32_t max = spec->region_count + UNLIKELY_MAX;

    for (uint32_t i = 0; i < catalog_region_count(c) && spec->region_count < max; i++) {
        const struct catalog_region *r = catalog_region_at(c, i);
        if (r->cores_total >= launch_cores(spec) && r->memory_total_bytes >= launch_memory(spec) &&
            catalog_region_open(r) &&
            (!workload_given(&spec->workload) || front_has_host(f, r->code))) {
            add(spec, r->code);
        }
    }
}

/* The key's home, where one call is enough. For a launch that spreads, it is a random slice with
 * room, which a client without a key would have made the home. */
static uint32_t first_slice(struct front *f, const struct launch_spec *spec)
{
    uint32_t slice = key_home(&spec->key, router_key_home(f->config.router));
    uint64_t seen = 0;
    struct region_tags tags;

    if (!spec->spreads) {
        return slice;
    }
    region_tags_fill(&tags, f->config.catalog);
    for (size_t i = 0; i < tags.count; i++) {
        const Fly__V1__RegionTag *tag = tags.pointers[i];
        if (tag->cores_free_max >= launch_cores(spec) &&
            tag->memory_free_max_bytes >= launch_memory(spec) &&
            fly_rng_below(&f->rng, ++seen) == 0) {
            slice = tag->tag;
        }
    }
    return slice;
}

static void add_if_matching(const struct front *f, struct launch_spec *spec,
                            const struct catalog_region *r, enum catalog_match wanted)
{
    const struct catalog_wish wish = front_where_wish(f, spec);

    if (spec->region_count < REGION_LIST_MAX &&
        (!workload_given(&spec->workload) || front_has_host(f, r->code)) &&
        ((!launch_selects(spec) && wish.until_ms == 0) ||
         catalog_region_match(f->config.catalog, r->code, &wish) == wanted)) {
        add(spec, r->code);
    }
}

/* The only matching machines may be far away. */
static void add_all_matching(const struct front *f, struct launch_spec *spec,
                             enum catalog_match wanted)
{
    for (uint32_t i = 0; i < catalog_region_count(f->config.catalog); i++) {
        const struct catalog_region *r = catalog_region_at(f->config.catalog, i);
        if (catalog_region_open(r)) {
            add_if_matching(f, spec, r, wanted);
        }
    }
}

/* All seem full, but the key may have its VM. An offline region would hide why there is no room. */
static void add_last_resort(const struct catalog *c, struct launch_spec *spec)
{
    const struct catalog_region *best = NULL;

    for (uint32_t i = 0; i < catalog_region_count(c); i++) {
        const struct catalog_region *r = catalog_region_at(c, i);
        if (r->machines > 0 && (best == NULL || catalog_region_offline(best))) {
            best = r;
        }
    }
    if (best != NULL) {
        add(spec, best->code);
    }
}

/* Every region: one of the first slice, then the nearest ones. */
static void add_any(struct front *f, struct launch_spec *spec)
{
    const struct catalog *c = f->config.catalog;
    const uint32_t named = spec->region_count;
    const struct catalog_region *near[NEAR_MAX];
    const struct catalog_region *home =
        catalog_slice_fits(c, first_slice(f, spec), launch_cores(spec), launch_memory(spec));
    const char *from = spec->region_count > 0     ? spec->regions[spec->region_count - 1].code
                       : home != NULL             ? home->code
                       : f->config.region != NULL ? f->config.region
                                                  : "";

    if (home != NULL && !catalog_region_offline(home)) {
        add_if_matching(f, spec, home, CATALOG_MATCH_FITS);
    }
    uint32_t count = catalog_near(c, from, launch_cores(spec), launch_memory(spec), near, NEAR_MAX);
    for (uint32_t i = 0; i < count; i++) {
        add_if_matching(f, spec, near[i], CATALOG_MATCH_FITS);
    }
    if (launch_selects(spec) || front_times_may_use_gap(f, spec)) {
        add_all_matching(f, spec, CATALOG_MATCH_FITS);
    }
    if (launch_selects(spec)) {
        add_all_matching(f, spec, CATALOG_MATCH_FULL);
    } else if (spec->region_count == named) {
        add_unlikely(f, spec);
    }
    if (spec->region_count == 0) {
        add_last_resort(c, spec);
    }
}

static void refuse(struct rpc_call *call, const char *what)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                 "--region SIN,NRT,any", "%s", what);
}

/* Behind what was asked so far; the digest of the key is over it. */
static void note(struct launch_spec *spec, const char *word)
{
    (void)fly_append_string(spec->asked, sizeof spec->asked, spec->asked[0] != '\0' ? "," : "");
    (void)fly_append_string(spec->asked, sizeof spec->asked, word);
}

bool front_launch_regions(struct front *f, struct rpc_call *call, const char *list,
                          struct launch_spec *spec)
{
    const struct gate_peer *user = front_user(call);
    char word[REGION_WORD_SIZE];
    uint32_t words = 0;

    for (const char *at = list; word_list_next(&at, word); words++) {
        const struct catalog_region *region = catalog_region_find(f->config.catalog, word);
        if (words == REGION_LIST_MAX) {
            refuse(call, "a launch can list at most 8 regions");
            return false;
        }
        if (region == NULL && region_is_any(word)) {
            spec->any = true;
            note(spec, "any");
            continue;
        }
        if (region == NULL && (region = row_status_region(f, call, word)) == NULL) {
            return false;
        }
        if (spec->any) {
            refuse(call, "`any` must come last in the list of regions");
            return false;
        }
        if (!front_may_be_in(call, user, region->code)) {
            return false;
        }
        add(spec, region->code);
        note(spec, region->code);
    }
    if (spec->any && user->region[0] != '\0') {
        add(spec, user->region);
        spec->any = false;
    } else if (spec->any) {
        add_any(f, spec);
    }
    if (spec->region_count == 0 && absence_unheard(f) != 0) {
        struct refusal r;
        absence_refusal(f, absence_unheard(f), &r, "cannot tell which regions have machines");
        refusal_send(call, &r);
        return false;
    }
    if (spec->region_count == 0) {
        struct refusal waits;
        if (row_status_explain_waiting(f, (struct row_query){.region = NULL}, &waits)) {
            refusal_send(call, &waits);
        } else {
            front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                         "an admin lists machines with `flyrpc machines apply FILE`",
                         "no region has machines");
        }
        return false;
    }
    return true;
}
