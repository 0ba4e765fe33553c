/*
 * deploy_check - finds out whether a release could start, before a step that cannot be taken back:
 * a release command, or the stop of the replica that holds a volume.
 */
#ifndef FLY_CLIENT_DEPLOY_CHECK_H
#define FLY_CLIENT_DEPLOY_CHECK_H

#include "client/deploy/deploy_rollout.h"

/* Where the app's volumes are. */
struct deploy_host {
    uint32_t slice; /* 0: none exists yet */
    char machine[FLY_NAME_SIZE];
    char region[FLY_REGION_SIZE];
    char holder[VMID_TEXT_SIZE];       /* the replica that must stop first; "": none */
    bool exists[WORKLOAD_VOLUMES_MAX]; /* by the order of the workload's volumes */
};

/* These show a refusal, and return the exit code. */
/* Checks that the volumes are reachable and usable, and fills `host`. */
int deploy_check_volumes(struct deploy_rollout *r, struct deploy_host *host);
/* Checks capacity and quota for `count` more replicas, less what the holder frees. */
int deploy_check_capacity(struct deploy_rollout *r, const struct deploy_host *host, size_t count);
/* Uploads the files to the host, which checks its disk; the edge checks the versions of nodes. */
int deploy_check_host(struct deploy_rollout *r, const struct deploy_host *host);

/* Whether the host lacks capacity for another VM of the app's size while the holder exists. */
bool deploy_host_is_full(struct deploy_rollout *r, const struct deploy_host *host);

/* One KeepRelease with a key of the slice `home`; uploads what the host lacks. */
enum fly_status deploy_stage(struct deploy_rollout *r, uint32_t home, const char *regions,
                             struct fly_bytes workload, struct failure *failure);
/* Whether a list such as "SIN,any" includes the region. */
bool deploy_regions_allow(const char *regions, const char *region);

#endif
