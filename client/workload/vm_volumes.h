/*
 * vm_volumes - the disks that outlive a VM: --volume of `flyrpc launch`.
 */
#ifndef FLY_CLIENT_WORKLOAD_VM_VOLUMES_H
#define FLY_CLIENT_WORKLOAD_VM_VOLUMES_H

#include <stddef.h>

#include "fly/v1/common.pb-c.h"
#include "proto/model/placement.h"
#include "proto/model/workload.h"

struct vm_volumes {
    Fly__V1__Volume volumes[WORKLOAD_VOLUMES_MAX];
    Fly__V1__Volume *list[WORKLOAD_VOLUMES_MAX]; /* these, as a workload has them */
    const char *given[WORKLOAD_VOLUMES_MAX];     /* as they were written */
    char names[WORKLOAD_VOLUMES_MAX][FLY_NAME_SIZE];
    char paths[WORKLOAD_VOLUMES_MAX][WORKLOAD_PATH_MAX + 1];
    size_t count;
};

/* "data:/var/lib/db", perhaps with ":2GB" and ":ro" or ":rw" in either order. Calls command_usage
 * if it is none, or one too many. */
void vm_volumes_take(struct vm_volumes *volumes, const char *value);
/* The options, on stderr, for a launch that is to be run again. */
void vm_volumes_put_options(const struct vm_volumes *volumes);
/* Whether a valid value of --volume has :ro or :rw. */
bool vm_volumes_states_mode(const char *value);

#endif
