/*
 * change_protect - turns an app's protection on or off, and keeps other changes from undermining
 * its standbys. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_CHANGE_PROTECT_H
#define FLY_NODE_APPS_CORE_DECIDE_CHANGE_PROTECT_H

#include "node/platform/apps/core/decide/change_parts.h"
#include "proto/model/failover.h"

/* 0 is valid for both. */
static inline bool change_times_are_valid(uint32_t interval_ms, uint32_t failover_s)
{
    return (interval_ms == 0 ||
            (interval_ms >= STANDBY_INTERVAL_MIN_MS && interval_ms <= STANDBY_INTERVAL_MAX_MS)) &&
           (failover_s == 0 || (failover_s >= FAILOVER_MIN_S && failover_s <= FAILOVER_MAX_S));
}

/* Call it after a change was applied. A start, a deploy and the end of a restore end a pause. */
void change_resume_protection(const struct change *c);

/* These return false after a refusal. */
bool change_protect(const struct change *c);
bool change_may_unprotect(const struct change *c);
/* Checks the bound and the interval that will be in force. */
bool change_check_max_loss(const struct change *c, uint32_t max_loss_ms, uint32_t interval_ms);
/* Checks that the lease of this failover time, if it is not 0, outlasts the takeover time. */
bool change_check_takeover(const struct change *c, uint32_t failover_s);
/* A deploy must not begin during a move. Unless the app is protected, it must not give a process a
 * volume that its standby lacks. */
bool change_spares_standbys(const struct change *c);

#endif
