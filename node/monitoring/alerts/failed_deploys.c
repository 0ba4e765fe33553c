/* failed_deploys - turns the failed deploys that nobody has watched into events for the webhook. */
#include <inttypes.h>
#include <stdio.h>

#include "node/apps/apps.h"
#include "node/monitoring/alerts/parts.h"

static bool announce(struct notify *n, const Fly__V1__App *app, const Fly__V1__AppEvent *event)
{
    char key[ALERT_KEY_SIZE];
    char summary[2 * ALERT_TEXT_SIZE];
    char fix[ALERT_TEXT_SIZE];

    (void)snprintf(key, sizeof key, ALERT_DEPLOY_PREFIX "%.63s/%.63s/%" PRId64, app->owner,
                   app->name, event->time_ms);
    (void)snprintf(summary, sizeof summary, "%.63s: %.400s", app->name, event->text);
    if (event->vm[0] != '\0') {
        (void)snprintf(fix, sizeof fix, "flyrpc logs %.63s", event->vm);
    } else {
        (void)snprintf(fix, sizeof fix, "correct the cause, and deploy %.63s again", app->name);
    }
    return alerts_announce(n->alerts, &(struct alert_problem){key, summary, fix, true},
                           event->time_ms);
}

bool failed_deploys_announce(struct notify *n)
{
    bool changed = false;

    for (size_t i = 0; i < apps_count(n->f); i++) {
        const Fly__V1__App *app = apps_at(n->f, i);
        for (size_t k = 0; k < app->n_history; k++) {
            const Fly__V1__AppEvent *event = app->history[k];
            if (event->unwatched && notify_is_news(n, event->time_ms)) {
                changed = announce(n, app, event) || changed;
            }
        }
    }
    return changed;
}
