/*
 * news - what was found out about a VM's folder, for the core.
 */
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/renewals.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

void agent_found(struct agent *a, uint64_t id, const struct agent_folder *folder)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    (void)agent_core_found(a->core, id, folder, fly_clock_boot_ms());
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    renewals_wake(a->renewals);
    loop_set(&a->loop, &a->step, 0);
}

void agent_failed(struct agent *a, uint64_t id, const char *text)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    agent_core_failed(a->core, id, text, fly_clock_boot_ms());
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    loop_set(&a->loop, &a->step, 0);
}
