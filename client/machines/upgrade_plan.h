/* upgrade_plan - the order of an upgrade, and when the next node may restart. Pure. */
#ifndef FLY_CLIENT_MACHINES_UPGRADE_PLAN_H
#define FLY_CLIENT_MACHINES_UPGRADE_PLAN_H

#include "client/machines/roster.h"
#include "fly/v1/apps.pb-c.h"
#include "fly/v1/standby.pb-c.h"

/* Lower ranks go first: hosts of volumes with failover, the first node, peers that are no edges,
 * other peers, and the rest. */
unsigned upgrade_rank(const Fly__V1__Member *node, const char *root_slice,
                      const Fly__V1__ListStandbysReply *standbys);
/* FAILED_PRECONDITION: this release cannot follow that of the node while the cluster runs. */
enum fly_status upgrade_refuse_skip(const char *node, const char *release, struct fly_error *error);
/* UNAVAILABLE: the cluster's version is still below `version`. */
enum fly_status upgrade_await_version(const Fly__V1__MembersReply *all, uint32_t version,
                                      struct fly_error *error);
/* Whether the cluster can spare a node. UNAVAILABLE says why not. */
enum fly_status upgrade_may_restart(const Fly__V1__MembersReply *all, struct fly_error *error);
/* Whether an app that was in the state `before` has become worse. */
bool upgrade_has_harmed(const char *before, const char *after);

#endif
