/*
 * front_terms - launches and lookups that want more than a size: a whole machine, devices, or a
 * lease.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_TERMS_H
#define FLY_NODE_PLACEMENT_FRONT_TERMS_H

#include "node/placement/core/launch.h"
#include "node/server/handler.h"

/* Reads the terms that a launch and a lookup share. False: refused here. */
bool front_terms_take(struct rpc_call *call, bool whole, const char *devices, struct vm_terms *out);
/* Reads all terms of a launch, and for whom an admin launches. The spec already has its workload.
 * False: refused here. */
bool front_terms_read(struct front *f, struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                      struct launch_spec *spec);
/* Explains why no machine met terms that select machines. */
void front_terms_explain(const struct front *f, const struct launch *l, struct refusal *r);

#endif
