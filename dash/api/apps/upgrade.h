/* upgrade - finds and names the nodes that are too old for app records. */
#ifndef FLY_DASH_APPS_UPGRADE_H
#define FLY_DASH_APPS_UPGRADE_H

#include "dash/api/api_internal.h"

/* Whether a member, even an unreachable one, is older than 0.13.0. Any thread. */
bool upgrade_pending(struct api *api);
/* False: a live node is older than 0.13.0, and the call has a response that names it. */
bool upgrade_check(struct api *api, struct http_call *call);
/* Whether an edge refused a call because a node is too old. */
bool upgrade_required(const struct failure *failure);
/* Like api_refuse_failure, but a node that is too old is a 503. */
void upgrade_refuse_failure(struct api *api, struct http_call *call, const struct failure *failure,
                            bool change);

#endif
