/*
 * observations - what a host remembers of one app for its health (node/apps/health/observe.h).
 * Nothing is stored, so the times begin again when the node restarts.
 */
#ifndef FLY_NODE_FRONT_APPS_OBSERVATIONS_H
#define FLY_NODE_FRONT_APPS_OBSERVATIONS_H

#include "node/apps/decide/host.h"
#include "node/front/core/pool.h"

/* All zero: empty. */
struct observations {
    struct shortage *shortages;
    size_t shortage_count;
    struct observed_replica *replicas;
    size_t replica_count;
};

/* Call it after each change of the record or of the host's replicas. */
void observations_note(struct observations *o, const struct app_share *share, int64_t now_ms);
/* Adds the waits to the report, and the restarts to its replicas. */
void observations_report(const struct observations *o, int64_t now_ms, struct pool *pool,
                         Fly__V1__AppReport *report);
void observations_fini(struct observations *o);

#endif
