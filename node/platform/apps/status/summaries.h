/* summaries - the summaries of changes in an app's history (proto/model/summary/summary.h). */
#ifndef FLY_NODE_APPS_STATUS_SUMMARIES_H
#define FLY_NODE_APPS_STATUS_SUMMARIES_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/pool.h"

/* Before a user's change is committed: gives its event or its rollout a summary, unless the client
 * has sent one. `before` may be NULL. */
void summaries_note(const struct front *f, const Fly__V1__App *before, struct app_draft *d,
                    const Fly__V1__ChangeAppRequest *q, struct pool *pool);
/* Leaves only the number of differences in a copy of a record, unless the user may read the app's
 * settings. The copy's memory must be a pool's. */
void summaries_hide(Fly__V1__App *copy, const struct gate_peer *user);

#endif
