/*
 * snapshots - lookups in the snapshots of a rollout (fly.v1.AppSnapshot). Pure.
 *
 * A function that takes a record needs one with a rollout.
 */
#ifndef FLY_NODE_APPS_CORE_SNAPSHOTS_H
#define FLY_NODE_APPS_CORE_SNAPSHOTS_H

#include "node/platform/apps/core/record.h"

#define SNAPSHOT_STATE(name) FLY__V1__APP_SNAPSHOT_STATE__APP_SNAPSHOT_##name
#define SNAPSHOT_RESULT(name) FLY__V1__APP_SNAPSHOT_RESULT__APP_SNAPSHOT_RESULT_##name
#define SNAPSHOT_RULE(name) FLY__V1__APP_SNAPSHOT_RULE__APP_SNAPSHOT_RULE_##name

/* Whether the process can write to the volume. */
bool snapshots_is_writer(const Fly__V1__AppProcess *p, const char *volume);
/* The current process that the new process `p` replaces with another image, on a volume that `p`
 * writes to; NULL: there is none. */
const Fly__V1__AppProcess *snapshots_upgraded(const Fly__V1__App *app,
                                              const Fly__V1__AppProcess *p);

bool snapshot_is_mounted_by(const Fly__V1__AppSnapshot *snapshot, const Fly__V1__AppProcess *p);
/* Whether the snapshot must be taken before this process, or release command, first runs. */
bool snapshot_precedes(const Fly__V1__App *app, const Fly__V1__AppSnapshot *snapshot,
                       const Fly__V1__AppProcess *p);
/* Whether its host should take or restore it, as soon as the surplus replicas there have ended. */
bool snapshot_is_due(const Fly__V1__App *app, const Fly__V1__AppSnapshot *snapshot);

/* The answer for the snapshot's present state; NULL: there is none. */
const Fly__V1__AppSnapshotReport *snapshots_find_report(Fly__V1__AppSnapshotReport *const *reports,
                                                        size_t count,
                                                        const Fly__V1__AppSnapshot *snapshot);
/* Whether a current process must not run, because the rollout replaces the data of its volumes. */
bool snapshots_displace(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether hosts are asked to restore every volume that a new process writes to. */
bool snapshots_undo_all_of(const Fly__V1__App *app, const Fly__V1__AppProcess *p);

#endif
