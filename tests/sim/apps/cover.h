/*
 * cover - counts what happened in all seeds, so that no check passes because its case never arose.
 */
#ifndef FLY_TESTS_SIM_APPS_COVER_H
#define FLY_TESTS_SIM_APPS_COVER_H

#include <stdbool.h>

#define COVER_POINTS(X)                                                                            \
    X(ONE_PEER, "seeds with 1 peer")                                                               \
    X(TWO_PEERS, "seeds with 2 peers")                                                             \
    X(THREE_PEERS, "seeds with 3 peers")                                                           \
    X(FIVE_PEERS, "seeds with 5 peers")                                                            \
    X(ETCD, "seeds with etcd")                                                                     \
    X(FAULTLESS, "seeds without faults")                                                           \
    X(CRASH_IN_OPERATION, "crashes of a coordinator during an operation")                          \
    X(WRITE_LOST, "crashes that lost a record")                                                    \
    X(OLD_DISK, "starts with the records of a backup")                                             \
    X(RIVAL, "changes delayed by a second coordinator")                                            \
    X(CONFLICT, "commits that etcd refused")                                                       \
    X(ACKNOWLEDGED, "acknowledged changes")                                                        \
    X(REPEATED, "repeated requests that changed nothing")                                          \
    X(BUSY, "changes refused as busy")                                                             \
    X(SUPERSEDED, "acknowledged changes that were superseded")                                     \
    X(KEPT_WITHOUT_ETCD, "changes that had to survive crashes without etcd")                       \
    X(DEPLOYED, "deployed releases")                                                               \
    X(FAILED_CRASH, "releases rolled back for a crash")                                            \
    X(FAILED_LATE_CRASH, "releases rolled back for a crash within their minimum uptime")           \
    X(FAILED_TIMEOUT, "releases rolled back for a timeout")                                        \
    X(FAILED_HTTP, "releases rolled back for a 5xx")                                               \
    X(FAILED_COMMAND, "releases rolled back for their release command")                            \
    X(FAILED_HOSTS, "releases rolled back for lack of hosts")                                      \
    X(MADE_ROOM, "old replicas that made room for new ones")                                       \
    X(DOWNTIME, "last replicas that stopped with permission")                                      \
    X(DOWNTIME_REFUSED, "deploys refused because they need downtime")                              \
    X(CANCELLED, "cancelled rollouts")                                                             \
    X(MIGRATED, "migrations that outlasted the timeout")                                           \
    X(CANCEL_DEFERRED, "cancellations that waited for a migration")                                \
    X(SNAPSHOT, "snapshots before a new image")                                                    \
    X(SNAPSHOT_REPEATED, "orders that found their work done")                                      \
    X(UNDONE, "failed upgrades whose snapshot was restored")                                       \
    X(NOT_UNDONE, "failed upgrades that kept their data")                                          \
    X(ROLLED_BACK, "rollbacks with data")                                                          \
    X(ADOPTED, "adoptions")                                                                        \
    X(ADOPTED_UNTOUCHED, "adopted apps that ended with their first replicas")                      \
    X(DESTROYED_STALE, "destructions that a host with a running replica missed")                   \
    X(VOLUME_HANDOVER, "launches that waited for a volume")                                        \
    X(GIVEN_UP, "replicas that a standby gave up")                                                 \
    X(SUCCESSOR, "successors of replicas with a lease")                                            \
    X(STANDBY_DESTROY, "replicas that a standby removed")                                          \
    X(HEALED, "apps that were complete while a host stayed away")                                  \
    X(LEFT_ALONE, "planning steps that left the replica of an absent host alone")                  \
    X(EVACUATED, "replicas moved before a shutdown")                                               \
    X(REVIVED, "restarts of stopped or broken replicas")                                           \
    X(FETCHED, "releases fetched from another host")                                               \
    X(REFUSED, "launches and fetches that failed")                                                 \
    X(SPREAD, "apps that had to end spread over several hosts")                                    \
    X(SPREAD_RESTORED, "of those, apps whose replicas had moved")                                  \
    X(STATUS_DEGRADED, "statuses with too few healthy replicas")                                   \
    X(STATUS_SETTLED, "settled statuses")                                                          \
    X(ENDED_RUNNING, "apps that ended running")                                                    \
    X(ENDED_STOPPED, "apps that ended stopped")                                                    \
    X(ENDED_DESTROYED, "apps that ended destroyed")

enum cover_point {
#define X(name, text) COVER_##name,
    COVER_POINTS(X)
#undef X
        COVER_COUNT
};

void cover(enum cover_point point);
void cover_if(bool happened, enum cover_point point);
/* Prints the counts. False: one of them is 0. */
bool cover_report(void);

#endif
