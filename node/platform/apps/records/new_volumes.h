/*
 * new_volumes - whether a launch or a deploy may create a volume. An empty one must not take the
 * place of one that the hosts could not list. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_RECORDS_NEW_VOLUMES_H
#define FLY_NODE_APPS_RECORDS_NEW_VOLUMES_H

#include "fly/v1/apps.pb-c.h"
#include "fly/v1/edge.pb-c.h"
#include "proto/rpc/server.h"

struct front;

/* `told` comes from front_volumes_of. False: refused here. */
bool new_volumes_allow_launch(struct front *f, struct rpc_call *call, const Fly__V1__Workload *w,
                              const Fly__V1__VolumesReply *told);
/* The same for a rollout of `app`, which is NULL if the owner has no record of it. */
bool new_volumes_allow_deploy(struct front *f, struct rpc_call *call, const char *owner,
                              const Fly__V1__App *app, const Fly__V1__AppRollout *rollout,
                              const Fly__V1__VolumesReply *told);
/* Records the volumes that apps have used on hosts that were removed before they stated any. */
void new_volumes_adopt_lost(struct front *f);

#endif
