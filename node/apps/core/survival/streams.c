#include "node/apps/core/survival/streams.h"

#include "node/apps/core/standby/promotion.h"
#include "node/apps/core/standby/standbys.h"

bool streams_outlive_node(const struct app_view *v, const Fly__V1__AppStandby *entry)
{
    const Fly__V1__StandbyReport *copy = standbys_report(view_host(v, entry->standby), entry->id);

    return entry->fence == 0 && copy != NULL && copy->stream_live;
}

/* Neither a first transfer nor a move counts as falling behind. */
static bool has_fallen_behind(const struct app_view *v, const Fly__V1__AppStandby *entry)
{
    const struct app_host *standby = view_host(v, entry->standby);
    const Fly__V1__StandbyReport *copy = standbys_report(standby, entry->id);

    return entry_sync_state(entry) == STANDBY_SYNC(STALE) && entry->move == 0 &&
           (standby->up == NULL || (copy != NULL && entry_can_promote(entry, copy)));
}

void streams_judge(Fly__V1__AppSurvival *out, const Fly__V1__App *app, const struct app_view *v)
{
    bool has_volumes = out->unprotected[0] != '\0';
    bool all_current = !has_volumes;

    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (entry->standby == 0) {
            continue;
        }
        const enum promotion_obstacle obstacle = promotion_judge(app, v, entry).obstacle;
        has_volumes = true;
        all_current = all_current && entry->stream_current && obstacle != PROMOTION_LACKS_VOLUME;
        if (has_fallen_behind(v, entry)) {
            out->behind = entry->volumes[0];
        }
    }
    if (has_volumes) {
        out->sync = all_current ? STANDBY_SYNC(CURRENT) : STANDBY_SYNC(STALE);
    }
}
