/*
 * destroyed - how a destroyed app reaches the trash. The coordinator notes in the app's record what
 * the app was. Each host passes that to its agent before it drops the app's releases, so a host
 * that was down does the same when it returns. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_HOST_DESTROYED_H
#define FLY_NODE_APPS_HOST_DESTROYED_H

#include "fly/v1/apps.pb-c.h"
#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"
#include "node/platform/domains/core/record.h"
#include "node/platform/images/fetch.h"
#include "node/server/pool.h"

struct front;

/* Sets after->trashed if the change from `before`, which may be NULL, destroys an app. The result
 * borrows from `before` and `pool`. False: it is too large for the trash. */
bool destroyed_note(const struct app_view *view, const struct domain_set *domains,
                    const Fly__V1__App *before, Fly__V1__App *after, bool purge, struct pool *pool);
/* tombstone_trim, by this node's clock. */
bool destroyed_trim(struct app_draft *d, uint64_t step_id);
/* Passes app->trashed to this host's agent, with `keepers` only if the host's `slice` is to make
 * the entry. False: not now, and `done` does not run. */
bool destroyed_keep(struct front *f, const Fly__V1__App *app, uint32_t slice, fetch_done *done,
                    uint64_t ticket);

#endif
