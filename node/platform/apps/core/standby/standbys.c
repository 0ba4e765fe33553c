#include "node/platform/apps/core/standby/standbys.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/standby/failback.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/hosts.h"
#include "node/platform/apps/core/standby/members.h"
#include "node/platform/apps/core/standby/promotion.h"
#include "node/platform/apps/core/standby/sync_events.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/standby/core/entry.h"
#include "node/platform/standby/core/lapse.h"
#include "proto/base/timeline.h"

enum { WITNESSES_MAX = 16, EVACUATION_TRIES = 3, EVACUATION_MS = 120000 };

static bool is_away(const struct app_view *v, uint32_t slice)
{
    const struct app_host *host = view_host(v, slice);

    return host->away_ms > 0 || host->forgotten;
}

/* A node that has just started does not know the other members yet, so even a departed host gets a
 * moment. */
static bool needs_new_standby(const struct app_view *v, const Fly__V1__AppStandby *entry)
{
    const struct app_host *host = view_host(v, entry->standby);
    const bool may_return = !host->departed && !host->disk_failed;

    return entry->interval_ms != 0 && entry->move == 0 && entry->fence == 0 &&
           !is_away(v, entry->primary) && standbys_have_spare_host(v, entry->primary) &&
           (host->forgotten || host->away_ms >= (may_return ? STANDBYS_LOST_MS : APP_HEAL_MS));
}

bool standbys_are_steady(const Fly__V1__App *app, const struct app_view *v)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (unit_is_mirror(app->standbys[i])) {
            continue;
        }
        if (!entry_is_steady(app->standbys[i], is_away(v, app->standbys[i]->primary)) ||
            !entry_suits_store(app->standbys[i], v->store) ||
            needs_new_standby(v, app->standbys[i]) ||
            (failback_is_open(app->standbys[i]) && !is_away(v, app->standbys[i]->standby))) {
            return false;
        }
    }
    return true;
}

static size_t recent_failures(const Fly__V1__App *app, const struct app_view *v,
                              const Fly__V1__AppStandby *entry)
{
    size_t count = 0;

    for (size_t i = 0; i < app->n_history; i++) {
        count += app->history[i]->time_ms > v->wall_ms - EVACUATION_MS &&
                 !timeline_is_ahead(app->history[i]->time_ms, v->wall_ms) &&
                 strcmp(app->history[i]->unmoved_volume, entry->volumes[0]) == 0;
    }
    return count;
}

static void replace_standby(struct app_draft *d, const struct app_view *v,
                            Fly__V1__AppStandby *entry)
{
    const struct app_host *lost = view_host(v, entry->standby);
    const struct app_host *host = hosts_for_standby(&d->app, v, entry, "");

    if (host != NULL) {
        entry_pair(entry, host->slice, v->step_id);
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                          "put the standby of volume %s on %s, because host %s is gone",
                          entry->volumes[0], host->name, lost->name);
    }
}

static enum lapse_verdict judge_lapses(const Fly__V1__App *app, const struct app_view *v,
                                       const Fly__V1__AppStandby *entry)
{
    const struct app_host *standby = view_host(v, entry->standby);
    const Fly__V1__StandbyReport *own = standbys_report(view_host(v, entry->primary), entry->id);
    const Fly__V1__StandbyReport *copy = standbys_report(standby, entry->id);

    if (own == NULL || copy == NULL || own->n_lapse_ages_ms == 0 || !app_has_release(app) ||
        copy->lacks_release ||
        hosts_obstacle(&(struct host_search){app, v, entry, "", true}, standby) != NULL) {
        return LAPSE_STAYS;
    }
    const enum promotion_obstacle obstacle = promotion_judge(app, v, entry).obstacle;
    const enum lapse_verdict verdict = lapse_judge(own, copy);
    if (obstacle == PROMOTION_STALE && verdict == LAPSE_MOVES) {
        return LAPSE_MOVES; /* each lost lease leaves a synchronous standby stale */
    }
    return obstacle == PROMOTION_CLEAR ? verdict : LAPSE_STAYS;
}

static bool can_hand_over(const Fly__V1__App *app, const struct app_view *v,
                          const Fly__V1__AppStandby *entry)
{
    const struct app_host *standby = view_host(v, entry->standby);
    const Fly__V1__StandbyReport *report = standbys_report(standby, entry->id);

    return entry->move == 0 && app->rollout == NULL && view_host(v, entry->primary)->up != NULL &&
           standby->up != NULL && !standby->up->evacuating && report != NULL &&
           entry_can_promote(entry, report) && unit_deploying_member(v, app, entry) == NULL &&
           members_find_tied(app, v, entry) == NULL &&
           members_left_behind(app, v, entry, entry->n_volumes) == NULL;
}

/* A failover would lose the last interval, so a primary hands over first if it shuts down, or keeps
 * losing its lease. */
static bool evacuates(const struct app_draft *d, const struct app_view *v,
                      const Fly__V1__AppStandby *entry)
{
    return groups_evacuate(entry) && can_hand_over(&d->app, v, entry) &&
           (view_host(v, entry->primary)->up->evacuating ||
            judge_lapses(&d->app, v, entry) == LAPSE_MOVES) &&
           recent_failures(&d->app, v, entry) < EVACUATION_TRIES;
}

/* The verdict waits until the standby has a copy, because a program may crash after a good start.
 */
static void plan_failback(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry)
{
    const struct app_host *standby = view_host(v, entry->standby);

    if (!failback_is_open(entry) || entry->fence != 0 || !can_hand_over(&d->app, v, entry)) {
        return;
    }
    const enum failback_start start = failback_judge(&d->app, v, entry);
    if (start == FAILBACK_STARTED || recent_failures(&d->app, v, entry) >= EVACUATION_TRIES) {
        entry->failback_epoch = 0;
        d->changed = true;
    } else if (start == FAILBACK_CANNOT_START &&
               hosts_takeover_obstacle(&d->app, v, entry) == NULL &&
               !standbys_report(standby, entry->id)->lacks_release) {
        entry->move = v->step_id;
        entry->failure = "";
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                          "began to move volume %s to %s, because the app cannot start on %s",
                          entry->volumes[0], standby->name, view_host(v, entry->primary)->name);
    }
}

/* Changes `entry`, which need not be in the draft. */
static enum entry_change decide(const Fly__V1__App *app, const struct app_view *v,
                                Fly__V1__AppStandby *entry)
{
    const struct app_host *primary = view_host(v, entry->primary);
    const struct app_host *standby = view_host(v, entry->standby);
    const bool stops = primary->up != NULL && primary->up->evacuating;
    const bool standby_stops = standby->up != NULL && standby->up->evacuating;
    struct entry_witness witnesses[WITNESSES_MAX];
    Fly__V1__StandbyReport copy;
    Fly__V1__StandbyReport stalled;
    struct entry_view view = {.witnesses = witnesses,
                              .primary_away = is_away(v, entry->primary),
                              .random = v->step_id,
                              .store = v->store,
                              .primary_stops = stops,
                              .primary_stays = !stops && host_acts(primary, app),
                              .standby_is_barred = promotion_is_barred(app, v, entry),
                              .standby_stops = standby_stops,
                              .standby_stays = !standby_stops && host_acts(standby, app)};

    for (size_t i = 0; i < v->host_count && view.count < WITNESSES_MAX; i++) {
        const struct app_host *host = &v->hosts[i];
        const Fly__V1__StandbyReport *report = standbys_report(host, entry->id);
        if (report != NULL && host->slice == entry->standby) {
            copy = *report;
            copy.stale = promotion_judge(app, v, entry).obstacle != PROMOTION_CLEAR;
            report = &copy;
        } else if (report != NULL && host == primary &&
                   report->renewal != STANDBY_RENEWAL(DISK_FAILED) &&
                   judge_lapses(app, v, entry) == LAPSE_FORFEITS) {
            stalled = *report;
            stalled.renewal = STANDBY_RENEWAL(STALLED);
            stalled.unrenewed = true;
            report = &stalled;
        }
        if (report != NULL) {
            witnesses[view.count++] =
                (struct entry_witness){host->slice, host_acts(host, app), report, host->up == NULL};
        }
    }
    return entry_plan(entry, &view);
}

static void plan_entry(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry)
{
    const struct app_host *former = view_host(v, entry->primary);
    Fly__V1__AppStandby next = *entry;
    const bool shutdown_is_over =
        entry->move == entry->shutdown_move && (former->up == NULL || !former->up->evacuating);
    const bool moves_for_shutdown = entry->move != 0 && entry->move == entry->shutdown_move;
    const enum entry_change change = decide(&d->app, v, &next);

    if (change == ENTRY_PROMOTED) {
        promotion_apply(d, v, entry, view_host(v, next.primary), entry->forced_by);
        return;
    }
    if (change == ENTRY_ADJUSTED && next.stream_current != entry->stream_current) {
        sync_events_note_state(d, v, &next);
    }
    next.standby_unfit = next.fence != 0 && promotion_judge(&d->app, v, &next).unfitness != NULL;
    d->changed =
        d->changed || change != ENTRY_UNCHANGED || next.standby_unfit != entry->standby_unfit;
    *entry = next;
    if ((change == ENTRY_UNCHANGED || change == ENTRY_ADJUSTED) && evacuates(d, v, entry)) {
        entry->move = v->step_id;
        entry->shutdown_move = former->up->evacuating ? entry->move : 0;
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                          "began to move volume %s, because %s %s", entry->volumes[0], former->name,
                          former->up->evacuating ? "is shutting down" : "keeps losing its lease");
    } else if (change == ENTRY_SUSPENDED || change == ENTRY_RESUMED) {
        (void)draft_event(
            d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
            change == ENTRY_RESUMED
                ? "resumed the failover of volume %s"
                : "suspended the failover of volume %s, until it can rely on etcd again",
            entry->volumes[0]);
    } else if (change == ENTRY_UNCHANGED && app_has_release(&d->app) &&
               needs_new_standby(v, entry) && !view_host(v, entry->standby)->is_expected) {
        replace_standby(d, v, entry);
    } else if (change == ENTRY_MOVE_FAILED && shutdown_is_over) { /* this uses up no attempt */
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                          "ended the move of volume %s: %s", entry->volumes[0], entry->failure);
    } else if (change == ENTRY_MOVE_FAILED) {
        Fly__V1__AppEvent *event =
            draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                        "abandoned the move of volume %s: %s", entry->volumes[0], entry->failure);
        event->unmoved_volume = entry->volumes[0];
    } else if (change == ENTRY_MOVED) {
        const struct app_host *primary = view_host(v, entry->primary);
        standbys_keep_copied(entry, standbys_report(former, entry->id));
        standbys_keep_copied(entry, standbys_report(primary, entry->id));
        standbys_repoint(d, entry);
        entry->failback_epoch = moves_for_shutdown ? entry->epoch : 0;
        (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_MOVED, v->wall_ms, "",
                          "moved volume %s to %s from %s", entry->volumes[0], primary->name,
                          former->name);
    } else if (change == ENTRY_UNCHANGED) {
        plan_failback(d, v, entry);
    }
}

void standbys_plan(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (!unit_is_mirror(&d->standbys[i])) {
            plan_entry(d, v, &d->standbys[i]);
        }
    }
}

bool standbys_withdraw(struct app_draft *d, const struct app_view *v, uint64_t id,
                       enum withdrawal withdrawal)
{
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        Fly__V1__AppStandby *entry = &d->standbys[i];
        if (entry->id != id || unit_is_mirror(entry)) {
            continue;
        }
        if (entry->armed && v->store == ENTRY_STORE_ABSENT) {
            return false; /* only etcd orders this step against a promotion */
        }
        const bool was_current = entry->stream_current;
        entry_withdraw(entry, withdrawal);
        if (was_current && !entry->stream_current && entry->standby != 0) {
            sync_events_note_state(d, v, entry);
        }
        d->changed = true;
        draft_sign_step(d, v->step_id);
        return true;
    }
    return false;
}

void standbys_end(struct app_draft *d)
{
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (!unit_is_mirror(&d->standbys[i])) {
            entry_turn_off(&d->standbys[i]);
        }
    }
    d->app.protection = NULL;
}
