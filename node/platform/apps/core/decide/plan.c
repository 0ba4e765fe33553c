#include "node/platform/apps/core/decide/plan.h"

#include "node/platform/apps/core/access/ledger.h"
#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/decide/cut_runs.h"
#include "node/platform/apps/core/decide/rollout.h"
#include "node/platform/apps/core/decide/succession.h"
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/services/stop_order.h"
#include "node/platform/apps/core/slots.h"
#include "node/platform/apps/core/standby/members.h"
#include "node/platform/apps/core/standby/mirror.h"
#include "node/platform/apps/core/standby/pause.h"
#include "node/platform/apps/core/standby/protection.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/standby/sync_events.h"

static bool slot_is_steady(const Fly__V1__App *app, const struct app_view *v,
                           const Fly__V1__AppSlot *slot)
{
    const Fly__V1__AppProcess *p = app_process_of(app, slot->release, slot->digest);
    const struct app_host *host = view_host(v, slot->slice);

    if (p == NULL || slot->held || app_slot_in(slot, SLOTS_LEAVING)) {
        return false;
    }
    if (app_slot_in(slot, SLOTS_LOST)) {
        return host->away_ms > 0 && !host->forgotten;
    }
    if (slots_patience_ms(app, p) != INT64_MAX && host_may_be_lost_early(host, app, v)) {
        return false;
    }
    if (app_is_pinned(p) ||
        app_release_of(app, p)->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF) {
        return true;
    }
    return !host->forgotten && (app_is_leased(app, p) || host->away_ms < slots_patience_ms(app, p));
}

static bool keepers_are_steady(const Fly__V1__App *app, const struct app_view *v)
{
    size_t present = 0;
    size_t serving = 0;

    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        const bool keeps = app_is_keeper(app, host->slice);
        present += keeps && !host->forgotten && host->away_ms < APP_HEAL_MS;
        serving += !keeps && !host->forgotten && host->away_ms == 0 &&
                   (host->region == NULL || app->current == NULL ||
                    place_region_rank(app->current->region, host->region) != PLACE_NO_REGION);
    }
    return present >= APP_KEEPERS || serving == 0;
}

static bool needs_keepers(const Fly__V1__App *app)
{
    return app_has_release(app) || (app->preset != NULL && !app->unmanaged);
}

bool app_is_steady(const Fly__V1__App *app, const struct app_view *v)
{
    if (!members_are_steady(app, v) || !mirror_is_steady(app, v)) {
        return false;
    }
    if (!app_has_release(app)) {
        return app->stop_depth == 0 && (!needs_keepers(app) || keepers_are_steady(app, v));
    }
    if (app->rollout != NULL || app->unmanaged || services_wait(app) || ledger_is_due(app) ||
        !standbys_are_steady(app, v) || !protection_is_steady(app, v) || !pause_is_steady(app, v)) {
        return false;
    }
    for (size_t i = 0; i < app->n_slots; i++) {
        if (!slot_is_steady(app, v, app->slots[i])) {
            return false;
        }
    }
    for (size_t i = 0; i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (app_slots(app, p, 0, SLOTS_ACTIVE) != p->count) {
            return false;
        }
    }
    return keepers_are_steady(app, v);
}

/* In a failover, a replaced service starts after the dependencies that were lost with it. */
static void repair(struct app_draft *d, const struct app_view *v, Fly__V1__AppProcess *p)
{
    const uint32_t lost = app_slots(&d->app, p, 0, SLOTS_LOST);

    (void)slots_repair(d, v, p, slots_patience_ms(&d->app, p));
    if (app_fails_over(&d->app) && app_slots(&d->app, p, 0, SLOTS_LOST) > lost &&
        view_healthy(v, p, 0) == 0) {
        services_hold(d, p);
    }
}

bool app_plan(struct app_draft *d, const struct app_view *v, struct app_timers *timers)
{
    Fly__V1__App *app = &d->app;

    succession_step(d, v, timers);
    cut_runs_plan(d, v);
    sync_events_plan(d, v);
    mirror_plan(d, v);
    standbys_plan(d, v);
    members_plan(d, v);
    stop_order_step(d, v);
    if (app_is_unmanaged(app)) {
        adopt_when_stable(d, v, timers);
    } else if (app_has_release(app)) {
        if (!ledger_observe(d, v)) {
            rollout_fail(
                d, v, FLY__V1__APP_FAILURE__APP_FAILURE_CANCELLED, "",
                "this release would open the app to other users again: deploy with --open first");
        }
        services_step(d, v, timers);
        if (app->rollout != NULL) {
            rollout_step(d, v, timers);
        }
        for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
            Fly__V1__AppProcess *p = &d->current.processes[i];
            if (!slots_displaced(app, p)) {
                repair(d, v, p);
            }
        }
        if (app_has_release(app)) {
            slots_choose_keepers(d, v);
            pause_plan(d, v);
            protection_plan(d, v, NULL, 0);
        }
    } else if (needs_keepers(app)) {
        slots_choose_keepers(d, v);
    }
    ledger_update(d, v); /* converts a stored record; only a node that has served plans */
    if (d->changed) {
        draft_sign_step(d, v->step_id);
    }
    return d->changed;
}
