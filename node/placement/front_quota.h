/*
 * front_quota - launches of those who have a quota wait until it is known what they have.
 *
 *   launches wait ▸ all owners count ▸ as many go on as fit ▸ they end ▸ owners count again …
 *
 * A launch meets the most that its user has at one time while it lasts (node/admin/timetable.h).
 * Owners count only while none of that user's launches is under way at this edge, so nothing is
 * missed and nothing counted twice. One that does not fit still asks its key's home: the key may
 * have its VM already. Edges do not tell each other what they let through (decision 0026).
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_QUOTA_H
#define FLY_NODE_PLACEMENT_FRONT_QUOTA_H

#include "node/server/handler.h"
#include "proto/model/quota/quota.h"

/* Adds the least that `count` VMs of the launch count against the quota. For whole machines, that
 * visits the catalog's machines of the launch's regions. False: the launch is too long, or each
 * machine that could take it exceeds the quota alone. */
bool front_quota_want(const struct front *f, const struct quota *quota,
                      const struct launch_spec *spec, uint32_t count, struct quota_use *sum);

/* True: the call waits here, or was refused. */
bool front_quota_holds(struct front *f, struct rpc_call *call, const struct launch_spec *spec);
/* A launch that waited, with what it is allowed; NULL: there is none now. */
struct front_quota *front_quota_next(struct front *f, struct rpc_call **call,
                                     struct launch_spec *spec);
/* One of those has ended. NULL is fine. */
void front_quota_over(struct front_quota *q);
/* Counts a new VM against what is left for the launch's further whole machines. */
void front_quota_spend(const struct front *f, struct launch_spec *spec, const struct vm *vm);
/* Why it was allowed no more. The cause QUOTA_IN_USE says that it will fit later. */
void front_quota_say(const struct front_quota *q, struct rpc_call *call,
                     const struct launch_spec *spec, struct refusal *r);
/* For a request that the quota would never allow. */
void front_quota_say_never(const char *subject, const struct quota *quota, struct refusal *r);
void front_quota_say_too_long(const char *subject, uint32_t max_ttl_s, struct refusal *r);
/* Turns away all that wait. */
void front_quota_abandon(struct front *f);
/* No owner is being asked any more. */
void front_quota_destroy(struct front *f);

#endif
