#include "node/placement/front_where.h"

#include <string.h>

#include "node/placement/front_judge.h"
#include "node/placement/front_times.h"
#include "node/server/machine_details.h"
#include "node/slice/core/base/limits.h"
#include "proto/model/machine_labels.h"

/* The chosen machine has the key of every condition that is not negated. */
char *front_where_ignored_keys(const struct front *f, const struct rpc_call *call,
                               const struct launch_spec *spec, char out[static FLY_WHERE_SIZE])
{
    const bool asks =
        strchr(spec->where, '!') != NULL && (front_user(call)->scopes & TOKEN_SCOPE_READ) != 0;

    return front_unknown_keys(f, asks ? spec->where : "", out);
}

const char *front_where_host(const void *front, uint32_t slice)
{
    uint32_t count = 0;
    const struct host_facts *hosts = hosts_all(((const struct front *)front)->config.hosts, &count);

    for (uint32_t i = 0; i < count; i++) {
        if (hosts[i].slice == slice) {
            return hosts[i].machine;
        }
    }
    return NULL;
}

struct catalog_wish front_where_wish(const struct front *f, const struct launch_spec *spec)
{
    return (struct catalog_wish){
        .where = spec->where,
        .teams = spec->teams,
        .cores = launch_cores(spec),
        .memory_bytes = launch_memory(spec),
        .packing = spec->packing,
        .terms = &spec->terms,
        .until_ms = front_times_may_use_gap(f, spec) ? front_times_end_ms(f, spec) : 0,
        .host_of = front_where_host,
        .user = f,
        .home = launch_preferred_slice(spec, router_key_home(f->config.router))};
}

enum { RANKED_VMS_MAX = 16 };

/* The catalog may lag behind a destroy or a new label, so the launch also asks a few slices that
 * seem to have nothing for it. */
void front_where_choose(struct front *f, struct launch_spec *spec)
{
    const struct catalog_wish wish = front_where_wish(f, spec);
    const struct catalog *c = f->config.catalog;
    uint32_t left = LAUNCH_CANDIDATES_MAX;

    /* Away from its key's home, each VM of a launch takes several calls. */
    spec->ranked = vm_terms_given(&spec->terms) && spec->together <= RANKED_VMS_MAX;
    for (uint32_t i = 0; i < spec->region_count; i++) {
        struct launch_region *r = &spec->regions[i];
        uint32_t likely = 0;
        uint32_t count = catalog_choose_matching(c, r->code, &wish, &f->rng, r->candidates,
                                                 LAUNCH_CANDIDATES_MAX, &likely);
        if (spec->region_count == 1) {
            count = catalog_add_others(c, r->code, r->candidates, count, LAUNCH_CANDIDATES_MAX);
        }
        r->unlikely_count = count - likely < left ? count - likely : left;
        r->candidate_count = likely + r->unlikely_count;
        left -= r->unlikely_count;
    }
}

static enum where_prospect better(enum where_prospect a, enum where_prospect b)
{
    return a > b ? a : b;
}

static enum where_prospect region_prospect(const struct front *f, const struct launch_spec *spec,
                                           const char *region)
{
    struct catalog_wish wish = front_where_wish(f, spec);

    wish.cores = (uint32_t)cores_rounded_up(RESERVED(spec).millicores);
    const struct catalog_sizes sizes = catalog_wish_sizes(f->config.catalog, region, &wish);
    if (sizes.silent != 0) {
        return PROSPECT_OF_UNREACHABLE;
    }
    return sizes.open           ? PROSPECT_OF_FULL
           : sizes.cordoned     ? PROSPECT_OF_CORDONED
           : sizes.machines > 0 ? PROSPECT_OF_TOO_SMALL
                                : PROSPECT_OF_NO_MATCH;
}

/* Only hosts run programs, so other matching machines do not count. */
static enum where_prospect hosts_prospect(const struct front *f, const struct launch_spec *spec,
                                          const char *region)
{
    const uint32_t excluding = PLACING_BIT(PLACING_NO_MATCH) | PLACING_BIT(PLACING_NO_PROGRAMS);
    const uint32_t small = PLACING_BIT(PLACING_CORES) | PLACING_BIT(PLACING_MEMORY);
    const struct placing_spec judged = front_judge_spec(f, spec);
    uint32_t count = 0;
    const struct host_facts *hosts = hosts_all(f->config.hosts, &count);
    enum where_prospect best = PROSPECT_OF_NO_MATCH;

    for (uint32_t i = 0; i < count; i++) {
        struct catalog_machine m;
        if (hosts[i].slice == 0 ||
            catalog_machine_lookup(f->config.catalog, hosts[i].machine, &m) == 0 ||
            strcmp(m.region, region) != 0) {
            continue;
        }
        const uint32_t lacks = front_judge_lacks(f, hosts[i].slice, &m, &judged);
        best =
            better(best, (lacks & excluding) != 0                          ? PROSPECT_OF_NO_MATCH
                         : (lacks & small) != 0                            ? PROSPECT_OF_TOO_SMALL
                         : (lacks & PLACING_BIT(PLACING_CORDONED)) != 0    ? PROSPECT_OF_CORDONED
                         : (lacks & PLACING_BIT(PLACING_UNREACHABLE)) != 0 ? PROSPECT_OF_UNREACHABLE
                                                                           : PROSPECT_OF_FULL);
    }
    return best;
}

enum where_prospect front_where_prospect(const struct front *f, const struct launch *l)
{
    const struct launch_spec *spec = &l->spec;
    const struct catalog *c = f->config.catalog;
    const uint32_t count = spec->region_count + (spec->any ? catalog_region_count(c) : 0);
    enum where_prospect best = PROSPECT_OF_NO_MATCH;

    for (uint32_t i = 0; i < count && spec->only == 0; i++) {
        const struct catalog_region *other =
            i < spec->region_count ? NULL : catalog_region_at(c, i - spec->region_count);
        const char *code = other != NULL ? other->code : spec->regions[i].code;
        if (other == NULL || catalog_region_open(other)) {
            best = better(best, workload_given(&spec->workload) ? hosts_prospect(f, spec, code)
                                                                : region_prospect(f, spec, code));
        }
    }
    for (uint32_t i = 0; i <= l->result.region; i++) {
        const struct launch_full *told = &l->result.full[i];
        best = better(best, told->silent != 0    ? PROSPECT_OF_UNREACHABLE
                            : told->fits_empty   ? PROSPECT_OF_FULL
                            : told->machines > 0 ? PROSPECT_OF_TOO_SMALL
                                                 : PROSPECT_OF_NO_MATCH);
    }
    const bool possible =
        spec->cores <= SLICE_CORES_MAX && spec->memory_bytes <= SLICE_VM_MEMORY_MAX;
    return possible || best == PROSPECT_OF_NO_MATCH ? best : PROSPECT_OF_TOO_SMALL;
}

bool front_where_explain(const struct front *f, const struct launch *l, struct refusal *r)
{
    static const char look[] = "`flyrpc machines --where` lists the matching machines";
    const struct launch_spec *spec = &l->spec;
    const char *noun = workload_given(&spec->workload) ? "host" : "machine";
    const char *regions = spec->any ? "any region" : spec->asked;
    char size[RESERVATION_TEXT_SIZE];
    bool apart = false;

    for (uint32_t i = 0; i <= l->result.region; i++) {
        if (l->result.full[i].disk_short || l->result.full[i].lack != HOST_LACKS_NOTHING) {
            return false;
        }
        apart = apart || l->result.full[i].apart;
    }
    (void)reservation_format(RESERVED(spec), size);
    switch (front_where_prospect(f, l)) {
    case PROSPECT_OF_NO_MATCH:
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NO_MATCH, false,
                    "`flyrpc machines` shows each machine's labels", "no %s%s matches %s in %s",
                    noun, spec->only != 0 ? " that this VM is tied to" : "", spec->where, regions);
        break;
    case PROSPECT_OF_TOO_SMALL:
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false, look,
                    "the %ss that match %s in %s are too small for %s", noun, spec->where, regions,
                    size);
        break;
    case PROSPECT_OF_CORDONED:
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_CORDONED, true, look,
                    "the %ss that match %s in %s and are large enough are cordoned", noun,
                    spec->where, regions);
        break;
    case PROSPECT_OF_FULL:
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true, look,
                    "the %ss that match %s in %s are full%s%s", noun, spec->where, regions,
                    apart ? ", or have a VM labelled " : ": none can take ",
                    apart ? spec->not_with : size);
        break;
    case PROSPECT_OF_UNREACHABLE:
        refusal_set(
            r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
            "try again; `flyrpc cluster slice list` shows why",
            "a peer is unreachable, and no other peer has a %s for %s that matches %s in %s", noun,
            size, spec->where, regions);
        break;
    }
    return true;
}
