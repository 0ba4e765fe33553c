/*
 * app_groups - derives the status of apps from their VMs, for apps that have no record because
 * they were not adopted yet. Does no I/O.
 */
#ifndef FLY_CLIENT_LIB_APP_GROUPS_H
#define FLY_CLIENT_LIB_APP_GROUPS_H

#include "fly/v1/apps.pb-c.h"

/* Start with {0}. */
struct app_groups {
    Fly__V1__AppReplica **replicas;
    size_t replica_count;
    struct app_group *groups;
    size_t count; /* of apps, after app_groups_finish */
};

/* The number in the label "release=NUMBER-DIGEST". 0: the VM is not a replica of an app. */
uint32_t app_groups_release(const Fly__V1__Vm *vm);

/* Copies the VM if it is a replica that was not destroyed. */
void app_groups_add(struct app_groups *groups, const Fly__V1__Vm *vm);
/* Call it once, after the last VM. */
void app_groups_finish(struct app_groups *groups);
/* Ordered by name and owner. The app's revision is 0, and it has no processes. */
const Fly__V1__AppStatus *app_groups_at(const struct app_groups *groups, size_t index);
void app_groups_fini(struct app_groups *groups);

#endif
