/*
 * front_named - launches that name their candidate machines.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_NAMED_H
#define FLY_NODE_PLACEMENT_FRONT_NAMED_H

#include "node/server/handler.h"

/* Fills the spec's regions from the request's regions and candidates. The spec already has its key,
 * size and workload. False: refused here. */
bool front_launch_places(struct front *f, struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                         struct launch_spec *spec);
/* Explains why no candidate accepted the VM. */
void front_named_explain(const struct front *f, const struct launch *l, struct refusal *r);
/* Confines a launch to these machines, in this order. False: the catalog knows none of them, and
 * the spec has not changed. */
bool front_named_confine(const struct front *f, const char *const *names, size_t name_count,
                         struct launch_spec *spec);

#endif
