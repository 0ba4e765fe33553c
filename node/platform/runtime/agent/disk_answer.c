#include "node/platform/runtime/agent/disk_answer.h"

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/disk/monitor.h"
#include "proto/base/check.h"

void disk_error_answer(struct agent *a, uint64_t ticket)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    if (a->disk == NULL) {
        a->disk = disk_monitor_create(a->dir);
    }
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    a->hooks.told(a->hooks.user, ticket,
                  &(struct agent_told){.have = (uint64_t)disk_monitor_error(a->disk)});
}
