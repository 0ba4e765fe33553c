/* failed_deploys - turns the failed deploys that nobody has watched into events for the webhook. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/monitoring/alerts/parts.h"

enum { CONFIRM_MS = 30000 }; /* for a waiting client to confirm that it has shown the failure */

/* An edge has waited for a caller before it reports a failure without a release. A time that lies
 * far ahead comes from a wrong clock, and must not delay the alert. */
static bool is_unwatched(const Fly__V1__AppEvent *event)
{
    const int64_t age_ms = host_now().wall_ms - event->time_ms;

    return event->unwatched && (event->release == 0 || llabs(age_ms) >= CONFIRM_MS);
}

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
            if (is_unwatched(event) && notify_is_news(n, event->time_ms)) {
                changed = announce(n, app, event) || changed;
            }
        }
    }
    return changed;
}
