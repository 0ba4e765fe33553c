/*
 * series - the file in which a node stores one app's metrics. Its size is fixed.
 *
 * The file has two rings of slots: steps of 10 s for six hours, then steps of 5 min for seven days.
 * A slot is SERIES_FIELDS numbers of 32 bits. The first is the number of its step since the epoch,
 * so a slot that was not overwritten in time is recognised as outdated. These functions wait for
 * the disk.
 */
#ifndef FLY_NODE_MONITORING_USAGE_SERIES_H
#define FLY_NODE_MONITORING_USAGE_SERIES_H

#include <stdbool.h>
#include <stdint.h>

enum {
    SERIES_FINE_S = 10,
    SERIES_FINE_SLOTS = 6 * 360 + 30,
    SERIES_COARSE_S = 300,
    SERIES_COARSE_SLOTS = 7 * 288 + 12,
    SERIES_MEMORY_UNIT = 64 * 1024,
    SERIES_DISK_UNIT = 16 * 1024,
};

enum series_field {
    SERIES_STEP,
    /* sums */
    SERIES_SAMPLES,
    SERIES_CPU_MS,
    SERIES_MEMORY,
    SERIES_REQUESTS,
    SERIES_ERRORS,
    SERIES_LATENCY_MS,
    SERIES_CONNECTIONS,
    SERIES_RESTARTS,
    /* maximums */
    SERIES_DISK,
    SERIES_LATENCY_MAX_MS,
    SERIES_RELEASE,
    SERIES_FIELDS,
};

struct series_values {
    uint64_t of[SERIES_FIELDS];
};

/* `step_s` is a multiple of SERIES_FINE_S, and `from_s` a multiple of `step_s`. */
struct series_range {
    int64_t from_s;
    uint32_t step_s;
    uint32_t points;
};

/* The finest range of at most `points` steps that covers the stored part of the wanted time.
 * `points` is at least 2. */
struct series_range series_choose(int64_t from_s, int64_t to_s, uint32_t points, int64_t now_s);
/* Whether another node's range is one that series_choose could return. */
bool series_range_ok(const struct series_range *range);

void series_combine(struct series_values *into, const struct series_values *more);
/* Adds a sample to both rings. False: errno. */
bool series_add(int fd, int64_t time_s, const struct series_values *sample);
/* Fills in one item of `out`, which must be zeroed, for each step. */
void series_read(int fd, const struct series_range *range, struct series_values *out);

#endif
