#include "proto/model/placing_wire.h"

#include <string.h>

#include "proto/model/care_wire.h"
#include "proto/model/devices.h"
#include "proto/model/machine.h"
#include "proto/model/preference.h"
#include "proto/model/teams.h"

static struct devices devices_of(const Fly__V1__Machine *m)
{
    struct devices devices;

    return devices_parse_machine(m->devices, m->devices_free, &devices) ? devices
                                                                        : (struct devices){0};
}

static struct placing_machine machine_of(const Fly__V1__Machine *m, const struct devices *devices)
{
    const bool is_down = m->care != NULL && m->care->state == FLY__V1__CARE_STATE__CARE_DOWN;

    return (struct placing_machine){.name = m->name,
                                    .labels = m->labels,
                                    .cores = m->cores,
                                    .memory_bytes = m->memory_bytes,
                                    .millicores_free = MILLICORES_FREE(m),
                                    .memory_free_bytes = m->memory_free_bytes,
                                    .devices = devices,
                                    .in_use = m->memory_free_bytes < m->memory_bytes,
                                    .unreachable = strcmp(m->state, "unreachable") == 0,
                                    .cordoned = m->cordoned,
                                    .down = is_down,
                                    .cleaning = care_closes(m->care) && !is_down,
                                    .is_host = m->host != NULL || m->programs,
                                    .runs = m->programs,
                                    .arch = m->host != NULL ? m->host->arch : NULL,
                                    .host_memory_free_bytes =
                                        m->host != NULL ? m->host->memory_free_bytes : 0,
                                    .clean_s = m->clean_s,
                                    .booked_s = (uint32_t)(m->booked_at_ms / 1000)};
}

struct placing_verdict placing_judge_message(const Fly__V1__Machine *m,
                                             const struct placing_spec *spec)
{
    const bool counts = devices_given(&spec->devices) || spec->largest != NULL;
    const struct devices devices = counts ? devices_of(m) : (struct devices){0};
    struct placing_machine machine = machine_of(m, &devices);
    char labels[FLY_MACHINE_LABELS_SIZE];

    if (m->teams[0] != '\0') {
        (void)labels_with_teams(m->teams, m->labels, labels);
        machine.labels = labels;
    }
    return placing_judge(&machine, spec);
}

/* 0: the machine lacks something. */
static uint64_t rank_of(const Fly__V1__Machine *m, const struct placing_spec *spec)
{
    const struct placing_machine machine = machine_of(m, NULL);

    return placing_judge_message(m, spec).lacks == 0 ? placing_rank(&machine, spec) : 0;
}

/* Above 0: the packing prefers a slice with so many free cores on one machine. */
static int compare(uint32_t most, uint32_t other, enum vm_packing packing)
{
    int more = (most > other) - (most < other);

    return packing == PACKING_SPREAD ? more : packing == PACKING_BINPACK ? -more : 0;
}

static size_t next_reserved(const Fly__V1__Machine **machines, size_t count,
                            const struct placing_spec *spec)
{
    const struct vm_terms terms = {.whole = spec->whole, .devices = spec->devices};
    const struct preference preference =
        preference_of(&terms, spec->packing, RESERVED(spec).millicores);
    uint64_t best = 0;
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        const Fly__V1__Machine *m = machines[i];
        const struct devices devices = devices_of(m);
        const uint64_t merit = preference_merit(&preference, &devices, MILLICORES_FREE(m));
        if (placing_judge_message(m, spec).lacks == 0 && merit >= best) {
            kept = merit > best ? 0 : kept;
            best = merit;
            machines[kept++] = m;
        }
    }
    return kept;
}

size_t placing_next(const Fly__V1__Machine **machines, size_t count,
                    const struct placing_spec *spec)
{
    uint32_t kept_most = 0;
    size_t kept = 0;

    if (spec->whole || devices_given(&spec->devices)) {
        return next_reserved(machines, count, spec);
    }
    for (size_t i = 0, end = 0; i < count; i = end) {
        uint64_t best = 0;
        uint32_t most = 0;
        for (; end < count && strcmp(machines[end]->slice, machines[i]->slice) == 0; end++) {
            const Fly__V1__Machine *m = machines[end];
            uint64_t its = rank_of(m, spec);
            best = its > best ? its : best;
            most = its > 0 && m->cores_free > most ? m->cores_free : most;
        }
        int better = kept > 0 ? compare(most, kept_most, spec->packing) : 0;
        if (best == 0 || better < 0) {
            continue;
        }
        kept = better > 0 ? 0 : kept;
        kept_most = most;
        for (size_t k = i; k < end; k++) {
            if (rank_of(machines[k], spec) == best) {
                machines[kept++] = machines[k];
            }
        }
    }
    return kept;
}
