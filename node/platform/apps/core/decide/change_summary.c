/* change_summary - completes a deploy's summary with what hosts found during the rollout. */
#include <string.h>

#include "node/platform/apps/core/decide/change_parts.h"

bool change_summary(const struct change *c)
{
    struct app_draft *d = c->d;

    for (size_t i = 0; i < d->app.n_history && d->event_count < DRAFT_EVENTS_MAX; i++) {
        const Fly__V1__AppEvent *event = d->history[i];
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED) {
            break;
        }
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED &&
            event->release == c->q->number && strcmp(event->by, c->caller->subject) == 0) {
            Fly__V1__AppEvent *completed = &d->events[d->event_count++];
            *completed = *event;
            completed->summary = c->q->summary;
            d->history[i] = completed;
            d->changed = true;
            return true;
        }
    }
    return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                      "the history of %s has no deploy of release %u by %s", d->app.name,
                      c->q->number, c->caller->subject);
}
