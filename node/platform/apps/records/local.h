/*
 * local - the slices that this node leads, and the replicas in them.
 */
#ifndef FLY_NODE_APPS_RECORDS_LOCAL_H
#define FLY_NODE_APPS_RECORDS_LOCAL_H

#include "node/platform/apps/core/decide/host.h"
#include "node/platform/apps/records/shared_state.h"

/* Notices slices that this node has begun to lead, and asks for a round of syncs for each. */
void local_turn(struct reconciler *r, int64_t now_ms);
/* Brings the lists of VMs up to date. */
void local_refresh(struct reconciler *r, int64_t now_ms);
void local_close(struct reconciler *r);

/* Whether the node has compared its records since it began to lead the slice. */
bool local_may_act(const struct reconciler *r, const struct led_slice *slice);
/* The app's VMs in the slice. Returns the first of *count. */
const struct vm *local_vms(const struct led_slice *slice, const char *name, const char *owner,
                           size_t *count);
/* The same as messages. */
Fly__V1__AppReplica **local_replicas(const struct reconciler *r, const struct led_slice *slice,
                                     const char *name, const char *owner, struct pool *pool,
                                     size_t *count);
/* NULL: this node runs no programs now. */
Fly__V1__AppHostReport *local_host(const struct reconciler *r, struct pool *pool);

#endif
