#include "node/placement/front_judge.h"

#include <string.h>

#include "node/cluster/core/catalog/lookup.h"
#include "node/placement/front_times.h"
#include "node/slice/host.h"

struct placing_spec front_judge_spec(const struct front *f, const struct launch_spec *spec)
{
    return (struct placing_spec){.cores = spec->cores,
                                 .memory_bytes = spec->memory_bytes,
                                 .reservation = spec->reservation,
                                 .runs = workload_given(&spec->workload),
                                 .arch = spec->arch[0] != '\0' ? spec->arch : NULL,
                                 .packing = spec->packing,
                                 .whole = spec->terms.whole,
                                 .devices = spec->terms.devices,
                                 .where = spec->where,
                                 .largest = &spec->largest,
                                 .teams = spec->teams,
                                 .now_ms = front_wall_ms(f, host_now()),
                                 .starts_ms = booking_ms(spec->terms.starts_s),
                                 .until_ms = front_times_end_ms(f, spec),
                                 .keeps_end = spec->keeps_end,
                                 .calendar = spec->terms.starts_s != 0
                                                 ? spec->terms.calendar
                                                 : (uint8_t)front_calendar(f, NULL)};
}

struct judged_slice front_judge_slice(const struct front *f, uint32_t slice)
{
    struct judged_slice out = {.reachable = catalog_slice_reachable(f->config.catalog, slice)};
    uint32_t count = 0;
    const struct host_facts *hosts = hosts_all(f->config.hosts, &count);

    for (uint32_t i = 0; i < count && out.host == NULL; i++) {
        out.host = hosts[i].slice == slice ? &hosts[i] : NULL;
    }
    out.runs = out.host != NULL && front_slice_runs(f, slice);
    return out;
}

struct placing_machine front_judge_machine(const struct judged_slice *slice,
                                           const struct catalog_machine *m)
{
    struct placing_machine out = catalog_machine_describe(m, NULL);

    out.unreachable = out.unreachable || !slice->reachable;
    if (slice->host != NULL && strcmp(slice->host->machine, m->name) == 0) {
        out.is_host = true;
        out.runs = slice->runs;
        out.arch = slice->host->arch;
        out.host_memory_free_bytes = UINT64_MAX;
    }
    return out;
}

uint32_t front_judge_lacks(const struct front *f, uint32_t slice, const struct catalog_machine *m,
                           const struct placing_spec *spec)
{
    const struct judged_slice facts = front_judge_slice(f, slice);
    const struct placing_machine machine = front_judge_machine(&facts, m);

    return placing_judge(&machine, spec).lacks;
}
