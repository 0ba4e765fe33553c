#include "node/platform/standby/sync_reports.h"

#include "node/platform/apps/core/standby/sync_events.h"
#include "node/platform/apps/records/apps.h"
#include "proto/base/log.h"

static size_t count_syncs(const struct standby *s)
{
    return s->list != NULL ? s->list->n_failed_syncs : 0;
}

bool sync_reports_are_due(const struct standby *s, const Fly__V1__App *app)
{
    for (size_t i = 0; i < count_syncs(s); i++) {
        if (sync_events_lack(app, s->list->failed_syncs[i])) {
            return true;
        }
    }
    return false;
}

void sync_reports_add(const struct standby *s, const Fly__V1__App *app, struct pool *pool,
                      Fly__V1__AppReport *out)
{
    out->failed_syncs = (Fly__V1__FailedSync **)pool_take(pool, count_syncs(s), sizeof(void *));
    for (size_t i = 0; i < count_syncs(s); i++) {
        if (sync_events_lack(app, s->list->failed_syncs[i])) {
            out->failed_syncs[out->n_failed_syncs++] = s->list->failed_syncs[i];
        }
    }
}

static bool is_in_histories(const struct front *f, const Fly__V1__FailedSync *sync)
{
    for (size_t i = 0; i < apps_count(f); i++) {
        if (sync_events_lack(apps_at(f, i), sync)) {
            return false;
        }
    }
    return apps_synced(f);
}

void sync_reports_confirm(const struct standby *s, struct pool *pool, Fly__V1__StandbyOrder *order)
{
    if (*s->front->config.platform->disk_failed) {
        return; /* the agent cannot remove a note */
    }
    order->reported_syncs = (Fly__V1__FailedSync **)pool_take(pool, count_syncs(s), sizeof(void *));
    for (size_t i = 0; i < count_syncs(s); i++) {
        Fly__V1__FailedSync *sync = s->list->failed_syncs[i];
        if (is_in_histories(s->front, sync)) {
            fly_log_warn("volume.sync_failed", F_STR("owner", sync->owner),
                         F_STR("volume", sync->volume));
            order->reported_syncs[order->n_reported_syncs++] = sync;
        }
    }
}
