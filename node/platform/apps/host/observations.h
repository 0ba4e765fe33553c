/*
 * observations - what a host remembers of one app for its health
 * (node/platform/apps/core/health/observe.h).
 */
#ifndef FLY_NODE_APPS_HOST_OBSERVATIONS_H
#define FLY_NODE_APPS_HOST_OBSERVATIONS_H

#include <jansson.h>

#include "node/platform/apps/core/decide/host.h"
#include "node/server/pool.h"

/* All zero: empty. */
struct observations {
    struct shortage *shortages;
    size_t shortage_count;
    struct observed_replica *replicas;
    size_t replica_count;
    bool is_noted;            /* since the node started */
    size_t copied_volumes;    /* that have a standby */
    int64_t planned_until_ms; /* a change of that number restarts the replicas with volumes */
};

/* Call it after each change of the record or of the host's replicas. */
void observations_note(struct observations *o, const struct app_share *share, int64_t now_ms);
/* Adds the waits to the report, and the restarts to its replicas. */
void observations_report(const struct observations *o, int64_t now_ms, struct pool *pool,
                         Fly__V1__AppReport *report);
/* What should outlast a restart of the node (stored_times.h). NULL: nothing. */
json_t *observations_encode(const struct observations *o);
/* `o` is empty. Skips what is malformed. */
void observations_decode(struct observations *o, json_t *stored);
void observations_fini(struct observations *o);

#endif
