#include "proto/model/placing.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/append.h"
#include "proto/model/booking.h"
#include "proto/model/care_wire.h"
#include "proto/model/devices.h"
#include "proto/model/machine.h"
#include "proto/model/preference.h"

static const struct {
    const char *code;
    const char *words;
} lacks_table[PLACING_LACKS] = {
    [PLACING_UNREACHABLE] = {"unreachable", "slice owner unreachable"},
    [PLACING_CORDONED] = {"cordoned", "cordoned"},
    [PLACING_CORES] = {"cores", "too few cores"},
    [PLACING_CORES_FREE] = {"cores_free", "too few cores free"},
    [PLACING_MEMORY] = {"memory", "too little memory"},
    [PLACING_MEMORY_FREE] = {"memory_free", "too little memory free"},
    [PLACING_NO_PROGRAMS] = {"no_programs", "cannot run programs"},
    [PLACING_ARCH] = {"arch", "different architecture"},
    [PLACING_HOST_MEMORY] = {"host_memory", "memory in use by other programs on the host"},
    [PLACING_HOST] = {"host", "a host"},
    [PLACING_IN_USE] = {"in_use", "in use"},
    [PLACING_DEVICES] = {"devices", "too few devices"},
    [PLACING_DEVICES_FREE] = {"devices_free", "too few devices free"},
    [PLACING_CLEANING] = {"cleaning", "cleaning"},
    [PLACING_DOWN] = {"down", "down"},
    [PLACING_BOOKED] = {"booked", "booked"},
};

static uint32_t bit(bool lacks, enum placing_lack lack)
{
    return (uint32_t)lacks << lack;
}

static struct devices devices_of(const Fly__V1__Machine *m)
{
    struct devices devices;

    return devices_parse_machine(m->devices, m->devices_free, &devices) ? devices
                                                                        : (struct devices){0};
}

static uint32_t lacks_for_terms(const Fly__V1__Machine *m, const struct placing_spec *spec)
{
    const uint32_t lacks =
        bit(spec->whole && (m->host != NULL || m->programs), PLACING_HOST) |
        bit(spec->whole && m->memory_free_bytes < m->memory_bytes, PLACING_IN_USE);

    if (!devices_given(&spec->devices)) {
        return lacks;
    }
    const struct devices has = devices_of(m);
    return lacks | (!devices_suffice(&has, &spec->devices)
                        ? bit(true, PLACING_DEVICES)
                        : bit(devices_fits(&has, &spec->devices) == 0, PLACING_DEVICES_FREE));
}

static bool is_booked_too_soon(const Fly__V1__Machine *m, const struct placing_spec *spec)
{
    return m->booked_at_ms != 0 &&
           (spec->until_ms == 0 || spec->until_ms > m->booked_at_ms - booking_ms(m->clean_s));
}

static uint32_t lacks_by_numbers(const Fly__V1__Machine *m, const struct placing_spec *spec)
{
    const Fly__V1__Host *host = m->host;
    const struct reservation needs = RESERVED(spec);
    const uint64_t cores = cores_rounded_up(needs.millicores);

    return bit(strcmp(m->state, "unreachable") == 0, PLACING_UNREACHABLE) |
           bit(m->cordoned, PLACING_CORDONED) | bit(m->cores < cores, PLACING_CORES) |
           bit(m->cores >= cores && MILLICORES_FREE(m) < needs.millicores, PLACING_CORES_FREE) |
           bit(m->memory_bytes < needs.memory_bytes, PLACING_MEMORY) |
           bit(m->memory_bytes >= needs.memory_bytes && m->memory_free_bytes < needs.memory_bytes,
               PLACING_MEMORY_FREE) |
           bit(spec->runs && !m->programs, PLACING_NO_PROGRAMS) |
           bit(spec->runs && spec->arch != NULL && host != NULL &&
                   strcmp(host->arch, spec->arch) != 0,
               PLACING_ARCH) |
           bit(spec->runs && m->programs && host != NULL &&
                   host->memory_free_bytes < needs.memory_bytes,
               PLACING_HOST_MEMORY) |
           bit(is_booked_too_soon(m, spec), PLACING_BOOKED) | lacks_for_terms(m, spec);
}

uint32_t placing_lacks(const Fly__V1__Machine *m, const struct placing_spec *spec)
{
    const uint32_t passing = bit(true, PLACING_CORES_FREE) | bit(true, PLACING_MEMORY_FREE) |
                             bit(true, PLACING_IN_USE) | bit(true, PLACING_DEVICES_FREE);
    const uint32_t lacks = lacks_by_numbers(m, spec);

    if (!care_closes(m->care)) {
        return lacks;
    }
    return (lacks & ~passing) |
           bit(true,
               m->care->state == FLY__V1__CARE_STATE__CARE_DOWN ? PLACING_DOWN : PLACING_CLEANING);
}

uint64_t placing_fits(const Fly__V1__Machine *m, const struct placing_spec *spec)
{
    const struct reservation needs = RESERVED(spec);

    if (spec->whole) {
        return placing_lacks(m, spec) == 0;
    }
    if (placing_lacks(m, spec) != 0 || spec->cores == 0 || needs.memory_bytes == 0) {
        return 0;
    }
    uint64_t by_cores = needs.millicores == 0 ? UINT64_MAX : MILLICORES_FREE(m) / needs.millicores;
    uint64_t by_memory = m->memory_free_bytes / needs.memory_bytes;
    const uint64_t fits = by_cores < by_memory ? by_cores : by_memory;
    if (!devices_given(&spec->devices)) {
        return fits;
    }
    const struct devices has = devices_of(m);
    const uint32_t by_devices = devices_fits(&has, &spec->devices);
    return by_devices < fits ? by_devices : fits;
}

const char *placing_code(enum placing_lack lack)
{
    return lacks_table[lack].code;
}

void placing_words(uint32_t lacks, char out[static PLACING_WORDS_SIZE])
{
    size_t size = 0;

    out[0] = '\0';
    for (enum placing_lack i = 0; i < PLACING_LACKS; i++) {
        if ((lacks >> i & 1) != 0) {
            fly_text_append(out, PLACING_WORDS_SIZE, &size, "%s%s", size > 0 ? ", " : "",
                            lacks_table[i].words);
        }
    }
}

uint64_t placing_rank(const Fly__V1__Machine *m, const struct placing_spec *spec)
{
    const uint64_t spare = spec->runs || !m->programs; /* a host is for programs */
    const bool least = packing_takes_least(spec->packing, spec->whole);

    return placing_lacks(m, spec) != 0
               ? 0
               : 1 + (spare << 32 | (least ? UINT32_MAX - MILLICORES_FREE(m) : MILLICORES_FREE(m)));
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
    const unsigned order = preference_order(&terms, spec->packing);
    uint64_t best = 0;
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        const Fly__V1__Machine *m = machines[i];
        const struct devices devices = devices_of(m);
        const uint64_t merit = preference_merit(order, &devices, MILLICORES_FREE(m));
        if (placing_lacks(m, spec) == 0 && merit >= best) {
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
            uint64_t its = placing_rank(m, spec);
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
            if (placing_rank(machines[k], spec) == best) {
                machines[kept++] = machines[k];
            }
        }
    }
    return kept;
}
