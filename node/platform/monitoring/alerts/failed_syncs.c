/* failed_syncs - turns the failed syncs in the apps' histories into events for the webhook. */
#include <inttypes.h>
#include <stdio.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/monitoring/alerts/parts.h"

static bool announce(struct notify *n, const Fly__V1__App *app, const Fly__V1__AppEvent *event)
{
    static const char fix[] = "check the app's latest data, and that host's disk: flyrpc doctor";
    char key[ALERT_KEY_SIZE];
    char summary[2 * ALERT_TEXT_SIZE];

    (void)snprintf(key, sizeof key, ALERT_SYNC_PREFIX "%.63s/%.63s/%" PRId64, app->owner, app->name,
                   event->failed_sync_ms);
    (void)snprintf(summary, sizeof summary, "%.63s: %.400s", app->name, event->text);
    return alerts_announce(n->alerts, &(struct alert_problem){key, summary, fix, true},
                           event->time_ms);
}

bool failed_syncs_announce(struct notify *n)
{
    bool changed = false;

    for (size_t i = 0; i < apps_count(n->f); i++) {
        const Fly__V1__App *app = apps_at(n->f, i);
        for (size_t k = 0; k < app->n_history; k++) {
            const Fly__V1__AppEvent *event = app->history[k];
            if (event->failed_sync_ms != 0 && notify_is_news(n, event->time_ms)) {
                changed = announce(n, app, event) || changed;
            }
        }
    }
    return changed;
}
