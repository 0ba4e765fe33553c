#include "node/platform/apps/core/survival/streams.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/standby/promotion.h"
#include "node/platform/apps/core/standby/standbys.h"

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
            out->behind_is_absent = view_host(v, entry->standby)->up == NULL;
        }
    }
    if (has_volumes) {
        out->sync = all_current ? STANDBY_SYNC(CURRENT) : STANDBY_SYNC(STALE);
    }
}

static bool mounts_volumes(const Fly__V1__App *app)
{
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        if (app->current->processes[i]->n_volumes > 0) {
            return true;
        }
    }
    return false;
}

void streams_add_link(struct app_survival *out, const Fly__V1__App *target,
                      Fly__V1__StandbySync sync)
{
    if (!out->wants_sync || !mounts_volumes(target) || sync == STANDBY_SYNC(CURRENT)) {
        return;
    }
    if (out->pb.sync == STANDBY_SYNC(CURRENT)) {
        out->pb.sync = sync;
    }
    if (sync == STANDBY_SYNC(OFF)) {
        const size_t used = strlen(out->note);
        (void)snprintf(out->note + used, sizeof out->note - used,
                       "%sa failover can lose synced writes of the linked app %s, until you run "
                       "`flyrpc protect %s --sync`",
                       used > 0 ? "; " : "", target->name, target->name);
    }
}
