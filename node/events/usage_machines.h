/*
 * usage_machines - how the machines of one slice have spent a period.
 *
 * It begins with each machine's present state, and then takes the slice's events, the newest first.
 * An event tells the state after it, and most imply the state before it. A few do not: `machines
 * ready` ends a cleaning as well as a failed check. The reader then goes on beyond the period's
 * start. It uses the heap, but does no I/O.
 */
#ifndef FLY_NODE_EVENTS_USAGE_MACHINES_H
#define FLY_NODE_EVENTS_USAGE_MACHINES_H

#include "node/cluster/core/catalog/catalog.h"
#include "node/events/usage_tally.h"
#include "proto/base/index.h"

/* Start with the first two members, and the rest zero. */
struct usage_machines {
    int64_t since_ms;
    int64_t until_ms;
    uint32_t doubts; /* states at the period's start that only earlier events can tell */
    struct machine_log *all;
    uint32_t count;
    uint32_t max;
    struct index index;
};

/* A machine as it is now. It must precede the events. */
void usage_machines_begin(struct usage_machines *u, const struct catalog_machine *m);
/* `time_ms` replaces the event's own time. */
void usage_machines_take(struct usage_machines *u, const struct event *e, int64_t time_ms);
/* Whether an event of this machine from before the period may still change a sum. */
bool usage_machines_doubt(const struct usage_machines *u, const char *name);
void usage_machines_reserve(struct usage_machines *u, const struct usage_item *item);
/* The sums of the machine with this index below `count`. Returns its name, which it lends. */
const char *usage_machines_sum(const struct usage_machines *u, uint32_t index,
                               struct machine_times *out);
void usage_machines_fini(struct usage_machines *u);

#endif
