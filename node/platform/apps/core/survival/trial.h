/*
 * trial - a dry run of the coordinator's decisions after the loss of one host. It changes a scratch
 * copy of the record and of the view, and has no rules about failover of its own. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_SURVIVAL_TRIAL_H
#define FLY_NODE_APPS_CORE_SURVIVAL_TRIAL_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

enum { TRIAL_HOSTS_MAX = 2048, TRIAL_REPLICAS_MAX = 2 * APP_SLOTS_MAX };

/* A replica with a lease, as the next leader of its slice gives it up. */
struct ended_replica {
    Fly__V1__AppReplica replica;
    Fly__V1__Vm vm;
    char id[16];
};

/* Too large for a stack. After a run, `draft` and `view` show the cluster without the host. */
struct trial {
    struct app_draft draft;
    struct app_view view;
    uint32_t lost;
    bool has_quorum; /* without one, the coordinator has changed nothing */
    struct app_host hosts[TRIAL_HOSTS_MAX];
    Fly__V1__AppHostReport capacity[TRIAL_HOSTS_MAX]; /* of each host, in trial_is_crowded */
    Fly__V1__AppReplica *replicas[TRIAL_REPLICAS_MAX];
    struct ended_replica ended[APP_REPLICAS_MAX];
};

/* Whether the view is small enough for the functions below. */
bool trial_can_run(const struct app_view *v);
/* Whether a lost host's leases can be ended, which needs its slice and the records in etcd. */
bool trial_has_leases(const struct app_view *v);
/* Lets the host `lost` disappear, with those that do not answer now. The app must have a current
 * release. A rollout ends first, and a stopped app counts as started. */
void trial_run(struct trial *t, const Fly__V1__App *app, const struct app_view *v, uint32_t lost);
/* After a run: whether a host that the process has got in it can start its replica. */
bool trial_has_successor(struct trial *t, const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether the replicas of all apps on the host `lost` compete for less capacity than they need.
 * `v` may be the view of any app. */
bool trial_is_crowded(struct trial *t, const Fly__V1__App *const *apps, size_t count,
                      const struct app_view *v, uint32_t lost);
/* The first host that runs the process; 0: none does. */
uint32_t trial_find_runner(const Fly__V1__App *app, const struct app_view *v,
                           const Fly__V1__AppProcess *p);

#endif
