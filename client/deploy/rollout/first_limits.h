/*
 * An app keeps no option of a failed first deploy, so a retry could expose what that deploy would
 * have protected. Each attempt therefore leaves its limits on who may connect in the app's record,
 * and the next one keeps them or is refused, from whichever computer or entrance it comes.
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_FIRST_LIMITS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_FIRST_LIMITS_H

#include "client/deploy/deploy_target.h"

/* The limits of this attempt and the earlier ones, which last until the next call. NULL: there are
 * none, or the app has a live release. */
Fly__V1__AppAccessLimits *first_limits_collect(const struct deploy_target *t);
/* Whether this attempt has asked for a limit that the record lacks. A service without ports does
 * not count, because nearly every project has one. */
bool first_limits_are_new(const struct deploy_target *t);
bool first_limits_are_private(const struct deploy_target *t);
/* Calls command_usage if the wanted release lacks an earlier limit. A plan only says so. */
void first_limits_check(const struct deploy_target *t, bool only_plan);

#endif
