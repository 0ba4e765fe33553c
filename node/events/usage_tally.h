/*
 * usage_tally - sums reservations over a period, by user, machine or label.
 *
 * This is the only place that computes usage. It uses the heap, but does no I/O.
 */
#ifndef FLY_NODE_EVENTS_USAGE_TALLY_H
#define FLY_NODE_EVENTS_USAGE_TALLY_H

#include "fly/v1/edge.pb-c.h"
#include "node/server/pool.h"
#include "proto/model/placement.h"

enum { USAGE_ROWS_BYTES_MAX = 900 << 10 };

/* One reservation. All pointers are borrowed. */
struct usage_item {
    const char *owner;
    const char *machine;
    const char *labels;
    const char *machine_labels;
    bool whole;
    uint32_t millicores;
    const struct devices *devices;
    int64_t started_ms;
    int64_t ended_ms; /* INT64_MAX: it is running */
};

/* How one machine has spent the period. */
struct machine_times {
    uint64_t listed_ms;
    uint64_t used_ms;
    uint64_t down_ms;
    uint64_t cordoned_ms;
};

/* Start with the first three members, and the rest zero. */
struct usage_tally {
    int64_t since_ms;
    int64_t until_ms;
    Fly__V1__UsageGroup by;
    Fly__V1__UsageRow *total;
    Fly__V1__UsageRow **rows; /* sorted by name */
    size_t count;
    size_t max;
    struct pool pool;
};

/* The time of the reservation that lies in the period. */
uint64_t usage_item_ms(const struct usage_item *item, int64_t since_ms, int64_t until_ms);
/* Counts the part of the reservation that lies in the period. */
void usage_tally_add(struct usage_tally *t, const struct usage_item *item);
/* Counts the wait before the reservation, if that began in the period. */
void usage_tally_add_wait(struct usage_tally *t, const struct usage_item *item, uint32_t waited_ms);
/* Counts the machine's times for its row, or for those of its labels. */
void usage_tally_add_machine(struct usage_tally *t, const char *name, const char *labels,
                             const struct machine_times *times);
/* Fills in the period and the sums, which the reply borrows. Nothing may be added afterwards. */
void usage_tally_tell(struct usage_tally *t, Fly__V1__UsageReply *reply);
void usage_tally_fini(struct usage_tally *t);

#endif
