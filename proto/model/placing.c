#include "proto/model/placing.h"

#include <string.h>

#include "proto/base/append.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"
#include "proto/model/teams.h"

enum {
    SECOND_MS = 1000,
    MINUTE_MS = 60 * SECOND_MS,
    /* The assumed end of an open lease, and the notice that waiters get, move on while a user types
     * the advised time. */
    MOVING_MARGIN_MS = 5 * MINUTE_MS,
};

static const struct devices no_devices;

bool size_limit_allows(const struct size_limit *limit, uint32_t cores, uint64_t memory_bytes,
                       const struct devices *devices)
{
    for (uint32_t i = 0; i < limit->devices.kind_count; i++) {
        const struct device_kind *kind =
            devices != NULL ? devices_find(devices, limit->devices.kinds[i].name) : NULL;
        if (kind != NULL && kind->count > limit->devices.kinds[i].count) {
            return false;
        }
    }
    return (limit->millicores == 0 || (uint64_t)cores * MILLICORES <= limit->millicores) &&
           (limit->memory_bytes == 0 || memory_bytes <= limit->memory_bytes);
}

static uint32_t bit(bool lacks, enum placing_lack lack)
{
    return (uint32_t)lacks << lack;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t round_down(int64_t ms, int64_t unit_ms)
{
    return ms == STAY_ENDLESS ? ms : ms - ms % unit_ms;
}

static int64_t round_up(int64_t ms, int64_t unit_ms)
{
    return round_down(ms + unit_ms - 1, unit_ms);
}

static const struct devices *devices_of(const struct placing_machine *m)
{
    return m->devices != NULL ? m->devices : &no_devices;
}

/* A booking's times are whole seconds. */
static int64_t start_of(const struct placing_spec *spec)
{
    return spec->starts_ms != 0 ? round_down(later(spec->starts_ms, spec->now_ms), SECOND_MS)
                                : spec->now_ms;
}

static int64_t end_of(const struct placing_spec *spec)
{
    return spec->until_ms != 0 ? spec->until_ms : STAY_ENDLESS;
}

/* --- the reasons --- */

static uint32_t lacks_for_good(const struct placing_machine *m, const struct placing_spec *spec,
                               struct reservation needs)
{
    return bit(m->cores < cores_rounded_up(needs.millicores), PLACING_CORES) |
           bit(m->memory_bytes < needs.memory_bytes, PLACING_MEMORY) |
           bit(spec->runs && !m->runs, PLACING_NO_PROGRAMS) |
           bit(spec->runs && spec->arch != NULL && m->arch != NULL &&
                   strcmp(m->arch, spec->arch) != 0,
               PLACING_ARCH) |
           bit(spec->whole && m->is_host, PLACING_HOST) |
           bit(devices_given(&spec->devices) && !devices_suffice(devices_of(m), &spec->devices),
               PLACING_DEVICES) |
           bit(spec->where != NULL && spec->where[0] != '\0' &&
                   !where_matches(spec->where, m->labels, m->name),
               PLACING_NO_MATCH) |
           bit(!teams_admit(m->labels, spec->teams), PLACING_TEAM) |
           bit(spec->whole && spec->largest != NULL &&
                   !size_limit_allows(spec->largest, m->cores, m->memory_bytes, devices_of(m)),
               PLACING_QUOTA);
}

/* What a machine never has is not also missing now, so this needs the `lacks` so far. */
static uint32_t lacks_now(const struct placing_machine *m, const struct placing_spec *spec,
                          struct reservation needs, uint32_t lacks)
{
    if (m->down || m->cleaning) {
        return bit(!m->down, PLACING_CLEANING);
    }
    return bit((lacks & PLACING_BIT(PLACING_CORES)) == 0 && m->millicores_free < needs.millicores,
               PLACING_CORES_FREE) |
           bit((lacks & PLACING_BIT(PLACING_MEMORY)) == 0 &&
                   m->memory_free_bytes < needs.memory_bytes,
               PLACING_MEMORY_FREE) |
           bit((lacks & PLACING_BIT(PLACING_DEVICES)) == 0 && devices_given(&spec->devices) &&
                   devices_fits(devices_of(m), &spec->devices) == 0,
               PLACING_DEVICES_FREE) |
           bit(spec->whole && m->in_use, PLACING_IN_USE);
}

static bool is_held_beyond(const struct placing_schedule *s, int64_t boundary_ms)
{
    for (size_t i = 0; i < s->holder_count; i++) {
        if (s->holders[i].end_ms > boundary_ms + BOOKING_SLACK_MS) {
            return true;
        }
    }
    return false;
}

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static size_t count_periods(const struct placing_machine *m)
{
    return m->schedule->booking_count + m->spent_count;
}

/* A time that the request must avoid: first those of the bookings, and then those of the quota. A
 * missed booking needs no cleaning. */
static struct placing_period period_of(const struct placing_machine *m, size_t index)
{
    if (index >= m->schedule->booking_count) {
        return m->spent[index - m->schedule->booking_count];
    }
    const struct placing_booking *b = &m->schedule->bookings[index];
    const int64_t clean_ms = b->missed ? 0 : booking_ms(m->clean_s);

    return (struct placing_period){.from_ms = booking_ms(b->starts_s) - clean_ms,
                                   .until_ms = booking_ms(b->until_s) + clean_ms};
}

/* The latest end that these periods leave to a booking that starts at `start_ms`. It is not after
 * that start if the start itself is taken. */
static int64_t end_before(const struct placing_machine *m, size_t first, size_t end,
                          int64_t start_ms)
{
    int64_t end_ms = STAY_ENDLESS;

    for (size_t i = first; i < end; i++) {
        const struct placing_period taken = period_of(m, i);
        end_ms = start_ms < taken.until_ms ? earlier(taken.from_ms, end_ms) : end_ms;
    }
    return end_ms;
}

static int64_t gap_end(const struct placing_machine *m, int64_t start_ms)
{
    return end_before(m, 0, count_periods(m), start_ms);
}

static uint32_t lacks_for_booking(const struct placing_machine *m, const struct placing_spec *spec,
                                  int64_t start_ms)
{
    return bit(is_held_beyond(m->schedule, start_ms - booking_ms(m->clean_s)), PLACING_IN_USE) |
           bit(booking_calendar_is_full(spec->calendar, m->schedule->booking_count,
                                        m->own_bookings),
               PLACING_CALENDAR_FULL);
}

static uint64_t count_fits(const struct placing_machine *m, const struct placing_spec *spec,
                           struct reservation needs)
{
    if (spec->whole || spec->cores == 0 || needs.memory_bytes == 0) {
        return spec->whole;
    }
    const uint64_t by_cores =
        needs.millicores == 0 ? UINT64_MAX : m->millicores_free / needs.millicores;
    const uint64_t by_memory = m->memory_free_bytes / needs.memory_bytes;
    const uint64_t fits = by_cores < by_memory ? by_cores : by_memory;
    const uint64_t by_devices =
        devices_given(&spec->devices) ? devices_fits(devices_of(m), &spec->devices) : UINT64_MAX;

    return by_devices < fits ? by_devices : fits;
}

/* --- a later start --- */

/* When the holder has left and the machine is clean. Half of the slack keeps the drift of slice
 * time from turning 18:00:00 into 18:00:01. */
static int64_t left_ms(const struct placing_machine *m, const struct placing_holder *h)
{
    return h->end_ms == STAY_ENDLESS
               ? STAY_ENDLESS
               : h->end_ms - BOOKING_SLACK_MS / 2 + (h->open ? MOVING_MARGIN_MS : 0) +
                     booking_ms(m->clean_s);
}

static uint32_t count_of(const struct devices *d, const char *kind)
{
    const struct device_kind *found = d != NULL ? devices_find(d, kind) : NULL;

    return found != NULL ? found->count : 0;
}

/* Whether a share fits beside the holders that have not left by then. */
static bool has_room_at(const struct placing_machine *m, const struct placing_spec *spec,
                        int64_t time_ms)
{
    const struct reservation needs = RESERVED(spec);
    uint64_t millicores = needs.millicores;
    uint64_t memory_bytes = needs.memory_bytes;
    struct devices devices = spec->devices;

    for (size_t i = 0; i < m->schedule->holder_count; i++) {
        const struct placing_holder *h = &m->schedule->holders[i];
        if (left_ms(m, h) <= time_ms) {
            continue;
        }
        if (h->whole) {
            return false;
        }
        millicores += h->size.millicores;
        memory_bytes += h->size.memory_bytes;
        for (size_t k = 0; k < FLY_DEVICE_KINDS_MAX && devices.kinds[k].count != 0; k++) {
            devices.kinds[k].count += count_of(h->devices, devices.kinds[k].name);
        }
    }
    return millicores <= (uint64_t)m->cores * MILLICORES && memory_bytes <= m->memory_bytes &&
           devices_suffice(devices_of(m), &devices);
}

/* When enough holders have left: STAY_ENDLESS if they never do, and 0 if none is in the way. */
static int64_t room_ms(const struct placing_machine *m, const struct placing_spec *spec)
{
    int64_t time_ms = spec->whole || has_room_at(m, spec, 0) ? 0 : STAY_ENDLESS;

    for (size_t i = 0; i < m->schedule->holder_count; i++) {
        const int64_t left = left_ms(m, &m->schedule->holders[i]);
        if (spec->whole ? left > time_ms : left < time_ms && has_room_at(m, spec, left)) {
            time_ms = left;
        }
    }
    return time_ms;
}

/* The end that the request needs if it starts late. */
static int64_t moved_end(const struct placing_spec *spec, int64_t from_ms)
{
    const int64_t end_ms = end_of(spec);

    return end_ms == STAY_ENDLESS || (spec->keeps_end && from_ms < end_ms)
               ? end_ms
               : from_ms + end_ms - start_of(spec);
}

static bool is_too_far(const struct placing_spec *spec, int64_t from_ms)
{
    return spec->starts_ms != 0 &&
           moved_end(spec, from_ms) >
               spec->now_ms + booking_ms(booking_limits_of(spec->calendar).ahead_s);
}

/* Gaps begin where a period ends. STAY_ENDLESS: none is long enough. */
static int64_t first_gap(const struct placing_machine *m, const struct placing_spec *spec,
                         int64_t from_ms)
{
    while (from_ms != STAY_ENDLESS && moved_end(spec, from_ms) > gap_end(m, from_ms)) {
        int64_t next_ms = STAY_ENDLESS;
        for (size_t i = 0; i < count_periods(m); i++) {
            const struct placing_period p = period_of(m, i);
            if (p.until_ms > from_ms && p.until_ms != STAY_ENDLESS) {
                next_ms = earlier(next_ms, p.until_ms + (p.open ? MOVING_MARGIN_MS : 0));
            }
        }
        from_ms = next_ms != STAY_ENDLESS ? round_up(next_ms, SECOND_MS) : STAY_ENDLESS;
    }
    return from_ms;
}

static enum placing_no_time find_start(const struct placing_machine *m,
                                       const struct placing_spec *spec, struct placing_verdict *v)
{
    const uint32_t untimed =
        PLACING_BIT(PLACING_HOST_MEMORY) | PLACING_BIT(PLACING_AVOIDED) | PLACING_BIT(PLACING_OVER);
    const bool is_cleaning = (v->lacks & PLACING_BIT(PLACING_CLEANING)) != 0;

    if ((v->lacks & (PLACING_UNSUITED | PLACING_CLOSED)) != 0) {
        return (v->lacks & PLACING_UNSUITED) != 0 ? PLACING_TIME_UNSUITED : PLACING_TIME_CLOSED;
    }
    if (m->schedule == NULL || (v->lacks & untimed) != 0 ||
        (is_cleaning && m->cleaned_ms <= spec->now_ms)) {
        return PLACING_TIME_UNKNOWN;
    }
    const int64_t free_ms = room_ms(m, spec);
    if (free_ms == STAY_ENDLESS) {
        return PLACING_TIME_ENDLESS_HOLDER;
    }
    if ((v->lacks & PLACING_BIT(PLACING_CALENDAR_FULL)) != 0) {
        return PLACING_TIME_CALENDAR_FULL;
    }
    if (free_ms == 0 && (v->lacks & PLACING_TAKEN) != 0) {
        return PLACING_TIME_UNKNOWN; /* such as the cleaning of a share, or a launch under way */
    }
    /* Only a booking has a certain start behind waiters. */
    const bool is_awaited = spec->whole && m->awaited_ms > start_of(spec);
    if ((v->lacks & PLACING_BIT(PLACING_AWAITED)) != 0 && !is_awaited) {
        return PLACING_TIME_UNKNOWN;
    }
    const int64_t earliest_ms =
        later(later(start_of(spec), free_ms),
              later(is_cleaning ? m->cleaned_ms : 0,
                    spec->whole && m->awaited_ms != 0 ? m->awaited_ms + MOVING_MARGIN_MS : 0));
    const int64_t from_ms = first_gap(m, spec, round_up(earliest_ms, SECOND_MS));
    if (from_ms == STAY_ENDLESS) {
        return PLACING_TIME_QUOTA;
    }
    if (is_too_far(spec, from_ms)) {
        return PLACING_TIME_TOO_FAR;
    }
    v->from_ms = from_ms;
    v->from_until_ms = gap_end(m, from_ms);
    return PLACING_HAS_TIME;
}

/* --- the rule --- */

struct placing_verdict placing_judge(const struct placing_machine *m,
                                     const struct placing_spec *spec)
{
    const struct reservation needs = RESERVED(spec);
    const int64_t start_ms = start_of(spec);
    int64_t booked_ms = STAY_ENDLESS;
    int64_t spent_ms = STAY_ENDLESS;
    uint32_t lacks =
        lacks_for_good(m, spec, needs) | bit(m->unreachable, PLACING_UNREACHABLE) |
        bit(m->cordoned, PLACING_CORDONED) | bit(m->down, PLACING_DOWN) |
        bit(m->avoided, PLACING_AVOIDED) | bit(end_of(spec) <= start_ms, PLACING_OVER) |
        bit(spec->starts_ms != 0 ? start_ms < m->awaited_ms : spec->is_behind, PLACING_AWAITED) |
        bit(spec->runs && m->runs && m->arch != NULL &&
                m->host_memory_free_bytes < needs.memory_bytes,
            PLACING_HOST_MEMORY);

    if (spec->starts_ms == 0) {
        lacks |= lacks_now(m, spec, needs, lacks);
        booked_ms = booking_boundary_ms(m->booked_s, m->clean_s);
    } else if (m->schedule != NULL) {
        lacks |= lacks_for_booking(m, spec, start_ms);
        booked_ms = end_before(m, 0, m->schedule->booking_count, start_ms);
        spent_ms = end_before(m, m->schedule->booking_count, count_periods(m), start_ms);
    }
    lacks &= spec->calendar == CALENDAR_MAINTENANCE ? ~PLACING_PASSED_BY_MAINTENANCE : lacks;
    const int64_t until_ms = earlier(booked_ms, spent_ms);
    struct placing_verdict v = {.lacks = lacks | bit(end_of(spec) > booked_ms, PLACING_BOOKED) |
                                         bit(end_of(spec) > spent_ms, PLACING_QUOTA_IN_USE),
                                .until_ms = lacks == 0 && until_ms > start_ms ? until_ms : 0};

    if (v.lacks != 0) {
        v.no_time = find_start(m, spec, &v);
        return v;
    }
    v.fits = count_fits(m, spec, needs);
    v.from_ms = start_ms;
    v.from_until_ms = until_ms;
    return v;
}

void placing_round(struct placing_verdict *v, const struct placing_spec *spec)
{
    /* An end that is less than a minute away may have passed before it is typed. */
    const int64_t least_ms = later(start_of(spec), spec->now_ms + MINUTE_MS);

    if (round_down(v->until_ms, MINUTE_MS) > least_ms) {
        v->until_ms = round_down(v->until_ms, MINUTE_MS);
    }
    if (v->lacks == 0 || v->from_ms == 0) {
        return;
    }
    const int64_t from_ms = round_up(v->from_ms, MINUTE_MS);
    if (moved_end(spec, from_ms) <= v->from_until_ms && !is_too_far(spec, from_ms) &&
        (v->from_ms < end_of(spec)) == (from_ms < end_of(spec))) {
        v->from_ms = from_ms;
    }
    if (moved_end(spec, v->from_ms) <= round_down(v->from_until_ms, MINUTE_MS)) {
        v->from_until_ms = round_down(v->from_until_ms, MINUTE_MS);
    }
}

int64_t placing_bookable_until(const struct placing_machine *m, const struct placing_spec *spec,
                               const struct placing_verdict *v)
{
    const int64_t last_ms = spec->now_ms + booking_ms(booking_limits_of(spec->calendar).ahead_s);
    const int64_t end_ms = moved_end(spec, v->from_ms);
    struct placing_spec booking = *spec;

    booking.starts_ms = v->from_ms;
    booking.until_ms =
        end_ms != STAY_ENDLESS ? round_down(end_ms, SECOND_MS) : round_down(last_ms, MINUTE_MS);
    return spec->whole && v->from_ms != 0 && booking.until_ms <= last_ms &&
                   placing_judge(m, &booking).lacks == 0
               ? booking.until_ms
               : 0;
}

uint64_t placing_rank(const struct placing_machine *m, const struct placing_spec *spec)
{
    const uint64_t spare = spec->runs || !m->runs; /* a host is for programs */
    const bool least = packing_takes_least(spec->packing, spec->whole);

    return 1 + (spare << 32 | (least ? UINT32_MAX - m->millicores_free : m->millicores_free));
}

/* --- words --- */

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
    [PLACING_NO_MATCH] = {"no_match", "does not match the conditions"},
    [PLACING_QUOTA] = {"quota", "larger than the quota"},
    [PLACING_AVOIDED] = {"avoided", "excluded by --not-with"},
    [PLACING_CALENDAR_FULL] = {"calendar_full", "too many bookings"},
    [PLACING_OVER] = {"over", "the end has passed"},
    [PLACING_AWAITED] = {"earlier_waiters", "others wait for it"},
    [PLACING_QUOTA_IN_USE] = {"quota_in_use", "the quota is in use then"},
    [PLACING_TEAM] = {"team", "serves only other teams"},
};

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
