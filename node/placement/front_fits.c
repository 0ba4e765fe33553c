/*
 * front_fits - estimates how many VMs of a launch fit, before the launch uses its key.
 *
 * The catalog does not know the labels of existing VMs, so the estimate may be too high for a
 * launch with `not_with`.
 */
#include <string.h>

#include "node/cluster/core/catalog/lookup.h"
#include "node/placement/front_times.h"
#include "node/placement/front_where.h"
#include "node/placement/launch.h"
#include "proto/model/booking.h"
#include "proto/model/machine_labels.h"

bool front_launch_avoids_itself(const char *labels, const char *not_with)
{
    char label[WORD_LIST_WORD_SIZE];
    char avoided[WORD_LIST_WORD_SIZE];

    for (const char *own = labels; word_list_next(&own, label);) {
        for (const char *at = not_with; word_list_next(&at, avoided);) {
            if (label[0] != '\0' && strcmp(label, avoided) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool is_wanted(const struct launch_spec *spec, const struct catalog_machine *m)
{
    for (uint32_t i = 0; i < spec->region_count && !spec->offline; i++) {
        const struct launch_region *r = &spec->regions[i];
        if (strcmp(r->code, m->region) == 0 &&
            (!launch_named(spec) || strcmp(r->machine, m->name) == 0)) {
            return !m->cordoned && !m->withheld && where_matches(spec->where, m->labels, m->name);
        }
    }
    return false;
}

static bool is_suitable_host(const struct front *f, const struct launch_spec *spec, uint32_t slice,
                             const char *machine)
{
    uint32_t count = 0;
    const struct host_facts *all = hosts_all(f->config.hosts, &count);
    const struct host_facts *host = host_facts_find(all, count, slice, machine);

    return host != NULL && front_slice_runs(f, slice) &&
           (spec->arch[0] == '\0' || strcmp(spec->arch, host->arch) == 0);
}

static uint64_t fits_on(const struct front *f, const struct launch_spec *spec, uint32_t slice,
                        const struct catalog_machine *m)
{
    const char *host = spec->terms.whole ? front_where_host(f, slice) : NULL;
    const struct placing_spec wish = {.cores = spec->cores,
                                      .memory_bytes = spec->memory_bytes,
                                      .reservation = spec->reservation,
                                      .whole = spec->terms.whole,
                                      .devices = spec->terms.devices};

    return host != NULL && strcmp(host, m->name) == 0 ? 0 : catalog_machine_fits(m, NULL, &wish);
}

struct launch_fits front_launch_fits(const struct front *f, const struct launch_spec *spec)
{
    const struct catalog *c = f->config.catalog;
    const bool runs = workload_given(&spec->workload);
    const int64_t end_ms = front_times_end_ms(f, spec);
    const bool one_each = front_launch_avoids_itself(spec->labels, spec->not_with);
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);
    struct catalog_machine m;
    struct launch_fits sum = {0};

    for (uint32_t i = 0; i < count; i++) {
        if (!catalog_slice_reachable(c, slices[i])) {
            continue;
        }
        for (uint64_t at = 0;
             sum.count < spec->together && catalog_machine_next(c, slices[i], &at, &m);) {
            if (!is_wanted(spec, &m)) {
                continue;
            }
            if (end_ms > booking_boundary_ms(m.booked_s, m.care->clean_s)) {
                sum.booked = true;
            } else if (!runs || is_suitable_host(f, spec, slices[i], m.name)) {
                const uint64_t fits = fits_on(f, spec, slices[i], &m);
                sum.count += one_each && fits > 1 ? 1 : fits;
                sum.cleaned = sum.cleaned || (fits > 0 && m.care->clean_s != 0);
            }
        }
    }
    return sum;
}
