#include "node/line/view.h"

#include <stdlib.h>
#include <string.h>

#include "node/admin/row_status.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/machine_labels.h"

enum {
    AGE_MAX_MS = 1000, /* no event tells of a host's memory, or of a withheld machine */
    PAUSE_MIN_MS = 2,
    PAUSE_FACTOR = 20,
    REFRESH_MAX_MS = 300, /* a silent owner is not awaited for longer */
};

struct view_host {
    struct host_facts facts;
    struct host_message message;
    struct catalog_host host;
};

static uint64_t mix(uint64_t hash, uint64_t value)
{
    hash = (hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

static uint64_t mix_text(uint64_t hash, const char *text)
{
    const size_t size = strlen(text);

    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t word = 0;
        memcpy(&word, text + at, size - at < sizeof word ? size - at : sizeof word);
        hash = mix(hash, word);
    }
    return mix(hash, size);
}

/* Every change of a machine is an event of its slice. */
static uint64_t stamp_of(const struct front *f, const struct occupancy *o)
{
    uint64_t stamp = mix(mix(1, o->version), catalog_version(f->config.catalog));

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        uint64_t first = 0;
        uint64_t last = 0;
        stream_range(st, &first, &last);
        stamp = mix(mix(mix(stamp, last), st->resets),
                    catalog_slice_reachable(f->config.catalog, st->tag));
    }
    return stamp;
}

int64_t view_deadline(const struct view *v, const struct front *f, const struct occupancy *o)
{
    return v->copied_ms + (v->stamp != stamp_of(f, o) ? v->pause_ms : AGE_MAX_MS + v->pause_ms);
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

static const struct catalog_host *copy_host(const struct front *f, uint32_t slice,
                                            struct view_host *out)
{
    const struct host_facts *facts = find_host(f, slice);

    if (facts == NULL) {
        return NULL;
    }
    out->facts = *facts;
    host_facts_fill(&out->message, &out->facts);
    out->host =
        (struct catalog_host){out->facts.machine, &out->message.pb, front_slice_runs(f, slice)};
    return &out->host;
}

static void add_machine(struct view *v, const struct line_machine *m)
{
    uint64_t layout = v->core.layout;

    if (v->core.count == v->machines_max) {
        v->machines_max = 2 * v->machines_max + 64;
        v->machines = reallocarray(v->machines, v->machines_max, sizeof *v->machines);
        FLY_CHECK(v->machines != NULL);
    }
    v->machines[v->core.count++] = *m;
    layout = mix_text(mix_text(layout, m->machine.name), m->machine.region);
    layout = mix_text(layout, m->machine.labels);
    layout = mix(mix(layout, m->machine.cores), m->machine.memory_bytes);
    layout = mix(mix(layout, m->closed), m->region_open);
    if (m->machine.booked_s != 0) {
        layout = mix(mix(layout, m->machine.booked_s), m->machine.care->clean_s);
    }
    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && m->machine.devices.kinds[i].count > 0; i++) {
        const struct device_kind *kind = &m->machine.devices.kinds[i];
        layout = mix(mix_text(layout, kind->name), kind->count);
    }
    if (m->host != NULL) {
        layout = mix(mix_text(layout, m->host->facts->arch), m->host->runs);
    }
    v->core.layout = layout;
}

static void copy_slice(struct view *v, const struct front *f, uint32_t slice,
                       const struct catalog_host *host, const struct slice_occupancy *occupancy)
{
    const struct catalog *c = f->config.catalog;
    const bool reachable = catalog_slice_reachable(c, slice);
    const struct catalog_region *region = NULL;
    struct line_machine m;

    for (uint64_t at = 0; catalog_machine_next(c, slice, &at, &m.machine);) {
        if (region == NULL || strcmp(region->code, m.machine.region) != 0) {
            region = catalog_region_find(c, m.machine.region);
        }
        m.host = host != NULL && strcmp(host->name, m.machine.name) == 0 ? host : NULL;
        m.closed = !reachable || m.machine.cordoned || m.machine.withheld ||
                   machine_care_state(m.machine.care) == CARE_DOWN ||
                   (m.host == NULL && catalog_region_offline(region));
        m.region_open = region != NULL && catalog_region_open(region);
        occupancy_describe(occupancy, &m);
        add_machine(v, &m);
    }
}

bool view_update(struct view *v, const struct front *f, const struct occupancy *o, int64_t now_ms)
{
    const uint64_t stamp = stamp_of(f, o);
    uint32_t slices[STREAMS_MAX];

    if (v->core.layout != 0 && v->stamp == stamp && now_ms < v->copied_ms + AGE_MAX_MS) {
        return false;
    }
    const int64_t start_ms = fly_clock_boot_ms();
    const uint32_t count = front_slices_from(f, 0, slices);

    if (count > v->hosts_max) {
        free(v->hosts);
        v->hosts = calloc(count, sizeof *v->hosts);
        v->hosts_max = count;
        FLY_CHECK(v->hosts != NULL);
    }
    v->core.count = 0;
    v->core.layout = 1;
    for (uint32_t i = 0; i < count; i++) {
        copy_slice(v, f, slices[i], copy_host(f, slices[i], &v->hosts[i]),
                   occupancy_of(o, slices[i]));
    }
    v->core.layout |= 1;
    v->core.machines = v->machines;
    v->core.clock_ms = f->config.directory->clock_ms;
    v->core.wall_ms = now_ms + v->core.clock_ms;
    v->core.sets =
        reallocarray(v->core.sets, LINE_SETS * line_set_words(v->core.count), sizeof *v->core.sets);
    v->core.needed_ms =
        reallocarray(v->core.needed_ms, v->core.count + 1, sizeof *v->core.needed_ms);
    FLY_CHECK(v->core.sets != NULL && v->core.needed_ms != NULL);
    v->stamp = stamp;
    v->copied_ms = now_ms;
    v->pause_ms = PAUSE_MIN_MS + PAUSE_FACTOR * (fly_clock_boot_ms() - start_ms);
    return true;
}

void view_clear(struct view *v)
{
    free(v->machines);
    free(v->hosts);
    free(v->core.sets);
    free(v->core.needed_ms);
    *v = (struct view){.machines = NULL};
}

static bool are_all_peers_heard(const struct front *f)
{
    const struct catalog *c = f->config.catalog;
    const struct directory *d = f->config.directory;
    uint32_t slices[STREAMS_MAX];
    struct catalog_slice_state state;

    for (uint32_t i = front_slices_from(f, 0, slices); i-- > 0;) {
        if (!catalog_slice_reachable(c, slices[i]) || catalog_slice_unheard(c, slices[i]) ||
            !catalog_slice_read(c, slices[i], &state) || state.changing || state.claiming ||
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

static bool are_streams_fresh(const struct front *f)
{
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (catalog_slice_reachable(f->config.catalog, st->tag) &&
            !streams_is_fresh(f->config.streams, st)) {
            return false;
        }
    }
    return true;
}

bool view_catch_up(struct view_refresh *r, const struct front *f, int64_t since_ms, int64_t now_ms)
{
    if (now_ms < r->began_ms + REFRESH_MAX_MS && !are_streams_fresh(f)) {
        return false;
    }
    if (r->began_ms >= since_ms) {
        return true;
    }
    r->began_ms = now_ms;
    streams_refresh(f->config.streams);
    return are_streams_fresh(f);
}
