/* promotions - turns the promotions in the apps' records into events for the webhook. */
#include <inttypes.h>
#include <stdio.h>

#include "node/platform/apps/core/standby/promotion.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/monitoring/alerts/parts.h"
#include "proto/base/clock_watch.h"

bool notify_is_news(const struct notify *n, int64_t time_ms)
{
    const struct timeline timeline = clock_watch_timeline();

    return webhook_is_news(&timeline, time_ms, n->changed_ms);
}

static bool announce(struct notify *n, const Fly__V1__App *app, const Fly__V1__AppStandby *entry,
                     const Fly__V1__StandbyPromotion *promotion)
{
    char key[ALERT_KEY_SIZE];
    char loss[APP_TEXT_SIZE];
    char summary[2 * APP_TEXT_SIZE];
    char fix[ALERT_TEXT_SIZE];
    char primary[FLY_NAME_SIZE];
    char former[FLY_NAME_SIZE];

    (void)snprintf(key, sizeof key, ALERT_PROMOTION_PREFIX "%s/%s/%016" PRIx64 "/%" PRIu64,
                   app->owner, app->name, entry->id, promotion->ended_epoch + 1);
    promotion_describe_loss(promotion, loss);
    (void)snprintf(summary, sizeof summary,
                   "%.32s: %s promoted the standby of volume %.32s on %.24s: %s", app->name,
                   promotion->by[0] != '\0' ? "a user" : "a failover", entry->volumes[0],
                   front_host_name(n->f, promotion->primary, primary), loss);
    (void)snprintf(fix, sizeof fix,
                   "when %.63s returns, it keeps those writes in an old copy: flyrpc volume list",
                   front_host_name(n->f, promotion->former_primary, former));
    return alerts_announce(n->alerts, &(struct alert_problem){key, summary, fix, true},
                           promotion->time_ms);
}

bool promotions_announce(struct notify *n)
{
    bool changed = false;

    for (size_t i = 0; i < apps_count(n->f); i++) {
        const Fly__V1__App *app = apps_at(n->f, i);
        for (size_t k = 0; k < app->n_standbys; k++) {
            const Fly__V1__AppStandby *entry = app->standbys[k];
            for (size_t at = 0; at < entry->n_promotions; at++) {
                if (notify_is_news(n, entry->promotions[at]->time_ms)) {
                    changed = announce(n, app, entry, entry->promotions[at]) || changed;
                }
            }
        }
    }
    return changed;
}
