/*
 * flaps - whether a replica keeps failing its health check and recovering, without a restart. Each
 * failure is too short for an alert. The rules are those of a restart loop (observe.h). Pure.
 */
#ifndef FLY_NODE_APPS_CORE_HEALTH_FLAPS_H
#define FLY_NODE_APPS_CORE_HEALTH_FLAPS_H

#include "node/platform/apps/core/health/observe.h"

/* Of one replica. All zero: it has not been seen. */
struct flap_log {
    struct restart_log series; /* counts failures in place of restarts */
    bool was_healthy;
};

/* As restart_log_note. */
void flap_log_note(struct flap_log *log, const Fly__V1__Vm *vm, bool counts, int64_t now_ms);
bool flap_log_is_flapping(const struct flap_log *log, int64_t now_ms);

#endif
