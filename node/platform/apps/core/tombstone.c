#include "node/platform/apps/core/tombstone.h"
#include "proto/model/app/app_life.h"

static bool has_details(const Fly__V1__App *app)
{
    return !app_has_release(app) && !app_is_pending(app) && app->destroyed_ms != 0 &&
           !app->unmanaged && app->stop_depth == 0 && app->restoring == NULL &&
           (app->n_history > 0 || app->trashed != NULL);
}

bool tombstone_is_due(const Fly__V1__App *app, const struct timeline *timeline)
{
    return has_details(app) && timeline_age_ms(timeline, app->destroyed_ms) >=
                                   TOMBSTONE_DETAIL_DAYS * INT64_C(86400000);
}

/* The ids of the changes stay, or a merge would report those changes as superseded. */
bool tombstone_trim(struct app_draft *d, const struct timeline *timeline, uint64_t step_id)
{
    if (!tombstone_is_due(&d->app, timeline)) {
        return false;
    }
    d->app.n_history = 0;
    d->app.trashed = NULL;
    d->app.entrances = NULL;
    d->app.name_hold = NULL;
    d->changed = true;
    draft_sign_step(d, step_id);
    return true;
}
