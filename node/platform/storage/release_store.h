/*
 * release_store - stores a workload of a release on this host without a VM, and first copies the
 * files that the host lacks from other hosts. The loop's thread only.
 */
#ifndef FLY_NODE_STORAGE_RELEASE_STORE_H
#define FLY_NODE_STORAGE_RELEASE_STORE_H

#include <stdbool.h>

#include "fly/v1/slice.pb-c.h"
#include "proto/base/status.h"

struct front;

struct release_result {
    const Fly__V1__Workload *workload;
    bool fetching;     /* the error is file_fetch's, and not the agent's (see agent_store) */
    uint32_t runtimes; /* that a stored workload needs, as in proto/model/host/runtimes.h */
};

typedef void release_stored(void *user, const struct fly_error *error,
                            const struct release_result *result);

/* Copies `staged`, whose workload has passed workload_check and has a release. Calls `done` once,
 * after this function has returned. This node must have an agent. */
void release_store(struct front *f, const Fly__V1__StagedWorkload *staged, release_stored *done,
                   void *user);

#endif
