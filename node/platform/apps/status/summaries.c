#include "node/platform/apps/status/summaries.h"

#include "node/admin/front_settings.h"
#include "proto/model/summary/stored.h"

static Fly__V1__AppSummary *compare(const struct front *f, const Fly__V1__App *before,
                                    const Fly__V1__App *after, bool rolls_out, struct pool *pool)
{
    struct summary_app *sides = pool_take(pool, 2, sizeof *sides);
    struct summary_stored *stored = pool_take(pool, 1, sizeof *stored);

    summary_describe(&sides[0], before, before != NULL ? before->current : NULL);
    summary_describe(&sides[1], after, rolls_out ? after->rollout->release : after->current);
    sides[1].stopped = sides[1].stopped && !rolls_out;
    sides[1].is_public = sides[1].is_public || (rolls_out && after->rollout->becomes_public);
    sides[1].lan_only = front_lan_only(f);
    summary_stored_init(stored);
    summary_compare(&sides[0], &sides[1], summary_stored_add, stored);
    return &stored->pb;
}

void summaries_note(const struct front *f, const Fly__V1__App *before, struct app_draft *d,
                    const Fly__V1__ChangeAppRequest *q, struct pool *pool)
{
    const bool rolls_out =
        q->change == FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY && d->app.rollout != NULL;

    if (!rolls_out && d->event_count == 0) {
        return;
    }
    Fly__V1__AppSummary **summary =
        rolls_out ? &d->rollout.summary : &d->events[d->event_count - 1].summary;
    if (*summary == NULL) {
        *summary = compare(f, before, &d->app, rolls_out, pool);
    }
}

static void hide(Fly__V1__AppSummary *summary)
{
    if (summary != NULL) {
        summary->omitted += (uint32_t)summary->n_differences;
        summary->n_differences = 0;
    }
}

void summaries_hide(Fly__V1__App *copy, const struct gate_peer *user)
{
    if (apps_may_change(copy, user) && (user->scopes & TOKEN_SCOPE_RUN) != 0) {
        return;
    }
    for (size_t i = 0; i < copy->n_history; i++) {
        hide(copy->history[i]->summary);
        hide(copy->history[i]->attempted);
    }
    copy->build_log.len = 0;
    hide(copy->rollout != NULL ? copy->rollout->summary : NULL);
}
