#include "node/line/view.h"

#include <stdlib.h>
#include <string.h>

#include "node/admin/row_status.h"
#include "node/cluster/core/catalog/places.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"
#include "proto/model/preference.h"

enum { REFRESH_MAX_MS = 300 }; /* a silent owner is not awaited for longer */

struct view_host {
    uint32_t place;
    struct host_facts facts;
    struct host_message message;
    struct catalog_host host;
};

static const struct view *view_of(const struct line_view *core)
{
    return FLY_CONTAINER(core, const struct view, core);
}

static bool read_machine(const struct line_view *core, size_t index, struct line_machine *out)
{
    const struct view *v = view_of(core);
    const struct catalog_place at =
        catalog_place_read(v->front->config.catalog, (uint32_t)index, &out->machine);

    if (at.slice == 0) {
        return false;
    }
    out->host = NULL;
    for (size_t i = 0; i < v->host_count; i++) {
        out->host = v->hosts[i].place == index ? &v->hosts[i].host : out->host;
    }
    out->closed = !at.reachable || out->machine.cordoned || out->machine.withheld ||
                  machine_care_state(out->machine.care) == CARE_DOWN ||
                  (out->host == NULL && catalog_region_offline(at.region));
    out->region_open = catalog_region_open(at.region);
    out->is_foreseen = false;
    if (v->occupancy != NULL) {
        occupancy_describe(v->occupancy, index, out);
    }
    return true;
}

static const struct line_holding *next_held(const struct line_view *core, uint64_t user,
                                            const struct line_holding *after)
{
    return occupancy_next_held(view_of(core)->occupancy, user, after);
}

static bool find_suitable(const struct line_view *core, const struct line_demand *d, uint64_t *set)
{
    const struct view *v = view_of(core);

    for (size_t i = 0; d->spec.runs && i < v->host_count; i++) {
        line_set_add(set, v->hosts[i].place);
    }
    for (uint32_t i = 0; i < d->candidate_count; i++) {
        catalog_add_named(v->front->config.catalog, d->candidates[i], set);
    }
    return d->spec.runs || d->candidate_count > 0 ||
           catalog_add_matching(v->front->config.catalog, d->where, set);
}

static void find_best(const struct line_view *core, const struct line_demand *d, uint32_t count,
                      uint64_t *set)
{
    const struct vm_terms terms = {
        .whole = d->spec.whole, .reserved = d->reserves, .devices = d->spec.devices};
    struct placing_spec spec = d->spec;

    spec.where = d->where;
    spec.teams = d->teams;
    catalog_add_best(view_of(core)->front->config.catalog, &spec,
                     preference_of(&terms, spec.packing, RESERVED(&spec).millicores).order, count,
                     set);
}

static const struct line_source catalog_source = {read_machine, next_held, find_suitable,
                                                  find_best};

static uint64_t mix(uint64_t hash, uint64_t value)
{
    hash = (hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

/* NULL: no host has reported for the slice. */
static const struct host_facts *find_host(const struct front *f, uint32_t slice)
{
    uint32_t count = 0;
    const struct host_facts *all = hosts_all(f->config.hosts, &count);

    for (uint32_t i = 0; i < count; i++) {
        if (all[i].slice == slice) {
            return &all[i];
        }
    }
    return NULL;
}

/* Returns the layout with the hosts mixed in. */
static uint64_t copy_hosts(struct view *v, const struct front *f, uint64_t layout)
{
    uint32_t count = 0;
    const struct host_facts *all = hosts_all(f->config.hosts, &count);

    v->hosts = reallocarray(v->hosts, count + 1, sizeof *v->hosts);
    FLY_CHECK(v->hosts != NULL);
    v->host_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct view_host *h = &v->hosts[v->host_count];
        h->place = catalog_place_of(f->config.catalog, all[i].slice, all[i].machine);
        if (h->place == CATALOG_NO_PLACE) {
            continue;
        }
        v->host_count++;
        h->facts = all[i];
        host_facts_fill(&h->message, &h->facts);
        h->host = (struct catalog_host){h->facts.machine, &h->message.pb,
                                        front_slice_runs(f, all[i].slice)};
        layout = fly_fnv64_text(mix(mix(layout, h->place), h->host.runs), h->message.pb.arch);
    }
    return layout;
}

bool view_update(struct view *v, const struct front *f, const struct occupancy *o)
{
    const struct catalog *c = f->config.catalog;
    const size_t count = catalog_place_count(c);
    const uint64_t former_stamp = v->stamp;
    uint64_t layout = copy_hosts(v, f, mix(1, catalog_layout(c)));

    if (v->memory == NULL || count != v->core.count) {
        free(v->memory);
        v->memory = calloc(1, line_view_size(count));
        FLY_CHECK(v->memory != NULL);
        line_view_init(&v->core, v->memory, count);
    }
    v->stamp = 0;
    for (uint32_t i = 0; i < catalog_region_count(c); i++) {
        layout = mix(layout, catalog_region_open(catalog_region_at(c, i)));
        v->stamp = mix(v->stamp + 1, catalog_region_offline(catalog_region_at(c, i)));
    }
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        v->stamp =
            mix(v->stamp + 1, catalog_slice_reachable(c, streams_at(f->config.streams, i)->tag));
    }
    v->stamp = mix(v->stamp, layout);
    v->front = f;
    v->occupancy = o;
    v->core.source = &catalog_source;
    v->core.layout = layout | 1;
    v->core.clock_ms = f->config.directory->clock_ms;
    return v->stamp != former_stamp;
}

void view_clear(struct view *v)
{
    free(v->memory);
    free(v->hosts);
    *v = (struct view){.memory = NULL};
}

bool view_has_listed(const struct front *f, const struct read_demand *read)
{
    struct view v = {.front = f};
    struct line_machine m = {.host = NULL};
    bool is_found = false;

    (void)copy_hosts(&v, f, 0);
    for (size_t i = 0; i < catalog_place_count(f->config.catalog) && !is_found; i++) {
        const bool is_listed = read_machine(&v.core, i, &m) && m.host == NULL;
        for (uint32_t part = 0; is_listed && part < read->part_count; part++) {
            is_found = is_found || demand_capacity(&read->parts[part], &m) > 0;
        }
    }
    view_clear(&v);
    return is_found;
}

static bool are_all_peers_heard(const struct front *f)
{
    const struct catalog *c = f->config.catalog;
    const struct directory *d = f->config.directory;
    uint32_t slices[STREAMS_MAX];
    struct catalog_slice_state state;

    for (uint32_t i = front_slices_from(f, 0, slices); i-- > 0;) {
        if (!catalog_slice_reachable(c, slices[i]) || catalog_slice_unheard(c, slices[i]) ||
            !catalog_slice_read(c, slices[i], &state) || state.changing || state.bidding ||
            state.stood_in) {
            return false;
        }
    }
    for (uint32_t i = 0; i < d->member_count; i++) { /* a peer that is joining has no slice yet */
        const struct gossip_member *m = &d->members[i];
        if (m->state == GOSSIP_ALIVE && (m->meta.roles & NODE_ROLE_PEER) != 0 &&
            !catalog_slice_reachable(c, m->credential.slice_tag)) {
            return false;
        }
    }
    return streams_complete(f->config.streams) && !f->config.misses_members(f->config.agent_user);
}

/* A host that has just started reports some seconds after its slice. */
static bool have_all_hosts_reported(const struct front *f)
{
    uint32_t slices[STREAMS_MAX];

    for (uint32_t i = front_slices_from(f, 0, slices); i-- > 0;) {
        if (front_slice_runs(f, slices[i]) && find_host(f, slices[i]) == NULL) {
            return false;
        }
    }
    return true;
}

bool view_is_complete(const struct front *f, const struct line_demand *d)
{
    struct refusal waits;

    return !row_status_explain_waiting(f, (struct row_query){.where = d->where}, &waits) &&
           are_all_peers_heard(f) && (!d->spec.runs || have_all_hosts_reported(f));
}

static bool are_streams_fresh(const struct front *f, uint64_t refresh)
{
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (catalog_slice_reachable(f->config.catalog, st->tag) && !streams_is_fresh(st, refresh)) {
            return false;
        }
    }
    return true;
}

bool view_catch_up(struct view_refresh *r, const struct front *f, int64_t since_ms, int64_t now_ms)
{
    if (now_ms < r->began_ms + REFRESH_MAX_MS && !are_streams_fresh(f, r->number)) {
        return false;
    }
    if (r->began_ms >= since_ms) {
        return true;
    }
    r->began_ms = now_ms;
    r->number = streams_refresh(f->config.streams);
    return are_streams_fresh(f, r->number);
}
