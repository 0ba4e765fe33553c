/* app_status - what both the commands and the HTTP API conclude from an app's status. */
#ifndef FLY_CLIENT_LIB_APP_STATUS_H
#define FLY_CLIENT_LIB_APP_STATUS_H

#include "client/lib/session/session.h"
#include "proto/model/app/app_life.h"

/* Whether an unreachable host has replicas that no standby reports either. */
bool app_outage_hides_replicas(const Fly__V1__AppStatus *status);
/* The current release's process of this name, if it lacks healthy replicas during an outage. */
const Fly__V1__AppProcess *app_outage_process(const Fly__V1__AppStatus *status, const char *name);
/* Whether all missing replicas have a volume on an unreachable host. */
bool app_outage_holds_missing(const Fly__V1__AppStatus *status);
/* The same, and the other hosts have finished their work, so that waiting is useless. */
bool app_outage_blocks_start(const Fly__V1__AppStatus *status);

/* The status with only the counts, state and replicas of one process; `process` NULL: a copy. The
 * result borrows from `status`, and is valid until the next call. */
Fly__V1__AppStatus app_service_status(const Fly__V1__AppStatus *status, const char *process);
/* Whether the app's live release, or a pending app, links to the name. */
bool app_links_to(const Fly__V1__App *app, const char *name);
/* How long to wait for new replicas of the current release to become healthy. */
int64_t app_start_limit_ms(const Fly__V1__App *app);
/* Whether a change met a rollout or another revision: read the app again and reapply the change. */
bool app_is_busy(const struct failure *failure);

/* The id of a replica that was told to stop, and still runs; NULL: there is none. */
const char *app_find_stopping(const Fly__V1__AppStatus *status);
/* Names a scheduled run that delays the stop of a replica. False: there is none. */
bool app_describe_awaited_run(const Fly__V1__AppStatus *status, char out[static RPC_TEXT_SIZE]);
/* Whether a reachable host runs the replica. `vm` may be NULL in these two. */
bool app_replica_runs(const Fly__V1__Vm *vm);
/* Whether its host had to kill a replica that has stopped. */
bool app_replica_was_killed(const Fly__V1__Vm *vm);
bool app_replica_has_ended(const Fly__V1__Vm *vm);

#define APP_KILLED_FORMAT                                                                          \
    "replica %s did not exit within its stop timeout and was killed; `flyrpc "                     \
    "deploy --stop-timeout`, or stop_grace_period in a Compose file, gives it "                    \
    "more time"
#define APP_DATABASE_STOPS_FORMAT                                                                  \
    "warning: the database %s is used by %s, which cannot reach it until it starts again"

#endif
