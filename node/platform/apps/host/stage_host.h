/* stage_host - the part of Apps.Stage that runs on the host. */
#ifndef FLY_NODE_APPS_HOST_STAGE_HOST_H
#define FLY_NODE_APPS_HOST_STAGE_HOST_H

#include "fly/v1/slice.pb-c.h"
#include "node/platform/platform_base/handler.h"

/* Checks the workload, and that the user may deploy it. `digest` may be NULL. The result is valid
 * until the next workload is checked. NULL: refused here. */
const Fly__V1__Workload *stage_check(const struct front *f, struct rpc_call *call,
                                     const struct gate_peer *user, struct fly_bytes packed,
                                     struct fly_workload *digest);
/* Stores the workload on this host, and answers the call with a StageReply or a refusal. */
void stage_here(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                const Fly__V1__SliceStageRequest *q);

#endif
