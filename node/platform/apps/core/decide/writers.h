/*
 * writers - keeps a rollout from stopping a start that writes to a volume. Pure.
 *
 * A database image takes its first files as proof that it has initialised its volume, and a
 * migration records the new version before it has finished. Neither recovers from a stop halfway.
 * A health check does not tell when a service has finished: it may have none, or one that the
 * temporary server of an initialisation passes. Hosts therefore report AppReplica.start.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_WRITERS_H
#define FLY_NODE_APPS_CORE_DECIDE_WRITERS_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/core/view.h"

enum {
    WRITERS_FIRST_MS = 10000,      /* a program may take this long to its first write */
    WRITERS_PAUSE_MS = 30000,      /* and pause for this long between two writes, … */
    WRITERS_LONG_PAUSE_MS = 60000, /* … or for this long once the rollout is extended */
    WRITERS_LIMIT_MS = 3600000,
};

/* The `overdue_ms` of verdict_judge. While a start writes, that is 0, and the rollout may become
 * extended. Its timeout, `limit_ms`, then counts from the last write. */
int64_t writers_overdue_ms(struct app_draft *d, const struct app_view *v, struct app_timers *timers,
                           int64_t limit_ms);
/* Records the failure in the rollout if a start must finish first. False: nothing was changed. */
bool writers_defer_failure(struct app_draft *d, const struct app_view *v,
                           Fly__V1__AppFailure failure, const char *vm, const char *cause);
/* After that: whether the rollout must still wait. */
bool writers_are_awaited(struct app_draft *d, const struct app_view *v,
                         const struct app_timers *timers, int64_t limit_ms);
/* Whether a new process, or the release command in its place, may have run on its volumes. */
bool writers_has_run(const Fly__V1__App *app, const struct app_view *v,
                     const Fly__V1__AppProcess *p);
/* Sets the draft's warning: what the rollout, which fails now, may have done to volumes. */
void writers_warn(struct app_draft *d, const struct app_view *v);

#endif
