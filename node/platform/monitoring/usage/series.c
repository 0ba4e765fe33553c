#include "node/platform/monitoring/usage/series.h"

#include <errno.h>
#include <unistd.h>

#include "proto/base/bytes.h"

enum {
    SLOT_BYTES = 4 * SERIES_FIELDS,
    READ_SLOTS = 256,
    WEEK_S = 7 * 86400,
    FINE_KEPT_S = 6 * 3600
};

struct ring {
    uint32_t step_s;
    uint32_t slots;
    uint32_t first; /* of the file's slots */
};

static const struct ring fine = {SERIES_FINE_S, SERIES_FINE_SLOTS, 0};
static const struct ring coarse = {SERIES_COARSE_S, SERIES_COARSE_SLOTS, SERIES_FINE_SLOTS};

struct series_range series_choose(int64_t from_s, int64_t to_s, uint32_t points, int64_t now_s)
{
    to_s = to_s < now_s ? to_s : now_s;
    to_s = to_s > now_s - WEEK_S ? to_s : now_s - WEEK_S + 1;
    from_s = from_s > now_s - WEEK_S ? from_s : now_s - WEEK_S;
    from_s = from_s < to_s ? from_s : to_s - 1;
    const int64_t least_s = (to_s - from_s + points - 1) / points;
    const int64_t unit_s =
        from_s >= now_s - FINE_KEPT_S - SERIES_FINE_S && least_s < SERIES_COARSE_S
            ? SERIES_FINE_S
            : SERIES_COARSE_S;
    const int64_t step_s = (least_s + unit_s - 1) / unit_s * unit_s;
    const int64_t last = (to_s - 1) / step_s;
    const int64_t count = last - from_s / step_s + 1;
    const int64_t kept = count < points ? count : points; /* drops a partial first step */

    return (struct series_range){(last - kept + 1) * step_s, (uint32_t)step_s, (uint32_t)kept};
}

bool series_range_ok(const struct series_range *range)
{
    return range->step_s > 0 && range->step_s % SERIES_FINE_S == 0 && range->from_s > 0 &&
           range->from_s < UINT32_MAX && range->from_s % range->step_s == 0 && range->points > 0 &&
           (uint64_t)range->points * range->step_s <= UINT64_C(3) * WEEK_S;
}

void series_combine(struct series_values *into, const struct series_values *more)
{
    for (size_t i = SERIES_SAMPLES; i < SERIES_FIELDS; i++) {
        into->of[i] = i < SERIES_DISK             ? into->of[i] + more->of[i]
                      : more->of[i] > into->of[i] ? more->of[i]
                                                  : into->of[i];
    }
}

static off_t offset_of(const struct ring *ring, uint64_t step)
{
    return (off_t)((ring->first + step % ring->slots) * SLOT_BYTES);
}

static struct series_values decode(const uint8_t *slot)
{
    struct fly_reader r = fly_reader_over(slot, SLOT_BYTES);
    struct series_values values;

    for (size_t i = 0; i < SERIES_FIELDS; i++) {
        values.of[i] = fly_get_u32(&r);
    }
    return values;
}

static bool add_to(int fd, const struct ring *ring, int64_t time_s,
                   const struct series_values *sample)
{
    const uint64_t step = (uint64_t)time_s / ring->step_s;
    uint8_t slot[SLOT_BYTES] = {0};
    struct fly_writer w = fly_writer_over(slot, sizeof slot);

    (void)!pread(fd, slot, sizeof slot, offset_of(ring, step));
    struct series_values values = decode(slot);
    if (values.of[SERIES_STEP] != step) {
        values = (struct series_values){.of[SERIES_STEP] = step};
    }
    series_combine(&values, sample);
    for (size_t i = 0; i < SERIES_FIELDS; i++) {
        fly_put_u32(&w, values.of[i] < UINT32_MAX ? (uint32_t)values.of[i] : UINT32_MAX);
    }
    errno = ENOSPC;
    return pwrite(fd, slot, sizeof slot, offset_of(ring, step)) == (ssize_t)sizeof slot;
}

bool series_add(int fd, int64_t time_s, const struct series_values *sample)
{
    return add_to(fd, &fine, time_s, sample) && add_to(fd, &coarse, time_s, sample);
}

void series_read(int fd, const struct series_range *range, struct series_values *out)
{
    const struct ring *ring = range->step_s % SERIES_COARSE_S == 0 ? &coarse : &fine;
    const uint64_t first = (uint64_t)range->from_s / ring->step_s;
    const uint64_t each = range->step_s / ring->step_s;
    const uint64_t end = first + each * range->points;
    uint8_t slots[READ_SLOTS * SLOT_BYTES];

    for (uint64_t step = first; step < end;) {
        uint64_t count = end - step < READ_SLOTS ? end - step : READ_SLOTS;
        const uint64_t until_wrap = ring->slots - step % ring->slots;
        count = count < until_wrap ? count : until_wrap;
        const ssize_t got = pread(fd, slots, count * SLOT_BYTES, offset_of(ring, step));
        for (uint64_t i = 0; got > 0 && i < (uint64_t)got / SLOT_BYTES; i++) {
            const struct series_values values = decode(slots + i * SLOT_BYTES);
            if (values.of[SERIES_STEP] == step + i) {
                series_combine(&out[(step + i - first) / each], &values);
            }
        }
        step += count;
    }
}
