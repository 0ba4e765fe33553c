/*
 * front_read - reads that need nobody else: regions, and what a region's code means.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/placement/core/nearest.h"
#include "node/server/absence.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { PLACES_MAX = 1024 };

const struct catalog_region *front_region(struct front *f, struct rpc_call *call, const char *code)
{
    const struct catalog *c = f->config.catalog;
    const struct catalog_region *region = catalog_region_find(c, code);
    struct nearest_place places[PLACES_MAX];
    char hint[REFUSAL_TEXT_SIZE] = "list regions with `flyrpc regions`";
    size_t count = 0;

    if (region != NULL) {
        return region;
    }
    for (uint32_t i = 0; i < catalog_region_count(c) && count < PLACES_MAX; i++) {
        const struct catalog_region *at = catalog_region_at(c, i);
        places[count++] = (struct nearest_place){.code = at->code, .city = at->city};
    }
    const struct nearest_place *near = nearest_find(code, places, count);
    const struct catalog_sizes sizes = catalog_region_sizes(c, code, 0, 0);
    if (sizes.silent != 0 && (near == NULL || sizes.changing)) {
        struct refusal r;
        absence_refusal(f, sizes.silent, &r, "cannot tell whether region '%.32s' exists", code);
        refusal_send(call, &r);
        return NULL;
    }
    if (near != NULL) {
        (void)snprintf(hint, sizeof hint, "did you mean %s (%s)?", near->code,
                       near->city != NULL && near->city[0] != '\0' ? near->city : near->code);
    }
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_REGION_UNKNOWN, false, hint,
                 "unknown region '%.32s'", code);
    return NULL;
}

static void fill_region(Fly__V1__Region *out, const struct catalog *c, uint32_t i)
{
    const struct catalog_region *r = catalog_region_at(c, i);

    *out = (Fly__V1__Region)FLY__V1__REGION__INIT;
    out->code = (char *)r->code;
    out->city = (char *)r->city;
    out->country = (char *)r->country;
    out->status = (char *)r->status;
    out->latitude = r->latitude;
    out->longitude = r->longitude;
    out->has_position = r->has_position;
    out->machines = r->machines;
    out->cores_total = r->cores_total;
    out->cores_free = r->cores_free;
    out->extra_millicores_free = r->extra_millicores_free;
    out->memory_total_bytes = r->memory_total_bytes;
    out->memory_free_bytes = r->memory_free_bytes;
    out->stale_ms = r->stale_ms == INT64_MAX ? UINT64_MAX : (uint64_t)r->stale_ms;
    out->cordoned = r->cordoned;
    out->unreachable = catalog_region_unreachable(c, i);
}

static int by_tag(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

uint32_t front_slices_from(const struct front *f, uint32_t from, uint32_t out[static STREAMS_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (!st->forgotten && st->tag >= from) {
            out[count++] = st->tag;
        }
    }
    qsort(out, count, sizeof out[0], by_tag);
    return count;
}

void front_slices_fill(const struct front *f, slice_is *is, bool wanted, struct slice_texts *out)
{
    out->count = 0;
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (!st->forgotten && is(f->config.catalog, st->tag) == wanted) {
            out->pointers[out->count] = out->texts[out->count];
            slice_format(st->tag, out->texts[out->count++]);
        }
    }
}

enum { WITHHELD_MAX = 4096 };

/* The caller frees the list and its names. */
static void list_withheld(const struct front *f, Fly__V1__RegionsReply *reply)
{
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const uint32_t slice = streams_at(f->config.streams, i)->tag;
        struct catalog_slice_state state = {.stood_in = false};
        struct catalog_machine m;
        (void)catalog_slice_read(f->config.catalog, slice, &state);
        for (uint64_t at = 0; state.stood_in && reply->n_unreachable_machines < WITHHELD_MAX &&
                              catalog_machine_next(f->config.catalog, slice, &at, &m);) {
            if (m.withheld) {
                const size_t count = ++reply->n_unreachable_machines;
                char **names = realloc(reply->unreachable_machines, count * sizeof *names);
                char *name = strdup(m.name);
                FLY_CHECK(names != NULL && name != NULL);
                names[count - 1] = name;
                reply->unreachable_machines = names;
            }
        }
    }
}

static void front_regions(struct front *f, const struct front_request *in)
{
    const struct catalog *c = f->config.catalog;
    uint32_t count = catalog_region_count(c);
    Fly__V1__RegionsReply reply = FLY__V1__REGIONS_REPLY__INIT;
    Fly__V1__Region *regions = calloc(count + 1, sizeof *regions);
    Fly__V1__Region **pointers = calloc(count + 1, sizeof *pointers);
    struct slice_texts silent;
    struct slice_texts unheard;
    struct absent_peers absent;
    struct region_tags tags;

    FLY_CHECK(regions != NULL && pointers != NULL);
    for (uint32_t i = 0; i < count; i++) {
        fill_region(&regions[i], c, i);
        pointers[i] = &regions[i];
    }
    region_tags_fill(&tags, c);
    reply.n_regions = count;
    reply.regions = pointers;
    reply.n_tags = tags.count;
    reply.tags = tags.pointers;
    front_slices_fill(f, catalog_slice_reachable, false, &silent);
    reply.n_unreachable = silent.count;
    reply.unreachable = silent.pointers;
    front_slices_fill(f, catalog_slice_unheard, true, &unheard);
    reply.n_unheard = unheard.count;
    reply.unheard = unheard.pointers;
    list_withheld(f, &reply);
    absent_peers_fill(&absent, f);
    reply.n_absent = absent.count;
    reply.absent = absent.pointers;
    rpc_call_reply(in->call, &reply.base);
    for (size_t i = 0; i < reply.n_unreachable_machines; i++) {
        free(reply.unreachable_machines[i]);
    }
    free(reply.unreachable_machines);
    free(pointers);
    free(regions);
}

const struct front_method region_methods[] = {
    {&rpc_edge_regions, .scope = TOKEN_SCOPE_REGIONS, .route = ROUTE_EDGE, .handle = front_regions},
    {.method = NULL},
};
