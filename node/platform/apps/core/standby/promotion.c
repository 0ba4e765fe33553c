#include "node/platform/apps/core/standby/promotion.h"

#include <stdio.h>

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/hosts.h"
#include "node/platform/apps/core/standby/members.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { MINUTE_S = 60, HOUR_S = 3600, SECONDS_MAX = 300, MINUTES_MAX = 300 };

/* --- the verdict --- */

static enum promotion_obstacle find_obstacle(const Fly__V1__App *app, const struct app_view *v,
                                             const Fly__V1__AppStandby *entry,
                                             const Fly__V1__StandbyReport *report,
                                             enum loss_verdict loss)
{
    if (members_left_behind(app, v, entry, groups_copied(entry, report)) != NULL) {
        return PROMOTION_LACKS_VOLUME;
    }
    if (members_find_tied(app, v, entry) != NULL) {
        return PROMOTION_TIED;
    }
    if (entry->failover_s == 0) {
        return PROMOTION_NO_FAILOVER;
    }
    if (entry->suspended) {
        return PROMOTION_SUSPENDED;
    }
    if (!entry->armed) {
        return PROMOTION_NO_LEASE;
    }
    if (loss == LOSS_SHUT_DOWN) {
        return PROMOTION_SHUT_DOWN;
    }
    if (loss == LOSS_STANDBY_SHUT_DOWN) {
        return PROMOTION_STANDBY_SHUT_DOWN;
    }
    if (loss == LOSS_BEHIND || report->stale) {
        return entry->sync ? PROMOTION_STALE : PROMOTION_BEHIND;
    }
    return PROMOTION_CLEAR;
}

struct promotion_verdict promotion_judge(const Fly__V1__App *app, const struct app_view *v,
                                         const Fly__V1__AppStandby *entry)
{
    const Fly__V1__StandbyReport *report = standbys_report(view_host(v, entry->standby), entry->id);

    if (report == NULL || !entry_can_promote(entry, report) || groups_copied(entry, report) == 0) {
        return (struct promotion_verdict){.obstacle = PROMOTION_NO_COPY};
    }
    const struct loss loss = loss_judge(entry, report);
    if (entry_is_forced(entry)) {
        return (struct promotion_verdict){PROMOTION_CLEAR, loss, NULL};
    }
    const enum promotion_obstacle obstacle = find_obstacle(app, v, entry, report, loss.verdict);
    if (obstacle != PROMOTION_CLEAR || view_host(v, entry->primary)->forgotten) {
        return (struct promotion_verdict){obstacle, loss, NULL};
    }
    /* After the whole failover time the primary counts as dead, so even a part of the app helps. */
    if (entry->fence != 0 && report->fence == entry->fence && !report->lacks_release &&
        hosts_can_run_part(app, v, entry)) {
        return (struct promotion_verdict){PROMOTION_CLEAR, loss, NULL};
    }
    const char *unfitness = hosts_takeover_obstacle(app, v, entry);
    if (unfitness != NULL) {
        return (struct promotion_verdict){PROMOTION_UNFIT_HOST, loss, unfitness};
    }
    if (report->lacks_release) {
        return (struct promotion_verdict){PROMOTION_LACKS_RELEASE, loss, "lacks the app's release"};
    }
    return (struct promotion_verdict){PROMOTION_CLEAR, loss, NULL};
}

bool promotion_is_barred(const Fly__V1__App *app, const struct app_view *v,
                         const Fly__V1__AppStandby *entry)
{
    Fly__V1__AppStandby fenced = *entry;

    if (fenced.fence == 0) {
        fenced.fence = v->step_id;
        fenced.forced_by = "";
    }
    return promotion_judge(app, v, &fenced).obstacle != PROMOTION_CLEAR;
}

bool promotion_obstacle_lasts(const Fly__V1__App *app, enum promotion_obstacle obstacle)
{
    const bool is_protected = app->protection != NULL && !app->protection->paused;

    return obstacle == PROMOTION_TIED || obstacle == PROMOTION_UNFIT_HOST ||
           (obstacle == PROMOTION_NO_FAILOVER && !is_protected);
}

/* --- texts --- */

void promotion_format_span(int64_t span_ms, char out[static PROMOTION_SPAN_SIZE])
{
    const long long seconds = (span_ms + 999) / 1000;
    const long long minutes = (seconds + MINUTE_S - 1) / MINUTE_S;

    if (seconds <= SECONDS_MAX) {
        (void)snprintf(out, PROMOTION_SPAN_SIZE, "%lld s", seconds);
    } else if (minutes <= MINUTES_MAX) {
        (void)snprintf(out, PROMOTION_SPAN_SIZE, "%lld min", minutes);
    } else {
        (void)snprintf(out, PROMOTION_SPAN_SIZE, "%lld h", (seconds + HOUR_S - 1) / HOUR_S);
    }
}

void promotion_describe_loss(const Fly__V1__StandbyPromotion *promotion,
                             char out[static APP_TEXT_SIZE])
{
    char span[PROMOTION_SPAN_SIZE];
    char time[FLY_TIME_TEXT_SIZE];

    if (promotion->synchronous) {
        (void)snprintf(out, APP_TEXT_SIZE, "no synced write is lost, but unsynced writes may be");
        return;
    }
    promotion_format_span(promotion->loss_ms, span);
    fly_time_format(promotion->copy_time_ms, time);
    (void)snprintf(out, APP_TEXT_SIZE, "up to %s of writes after %s may be lost%s", span, time,
                   promotion->unleased && promotion->loss_estimated
                       ? ", or more if a clock is wrong or the former primary still runs"
                   : promotion->unleased       ? ", or more if the former primary still runs"
                   : promotion->loss_estimated ? ", or more if a clock is wrong"
                                               : "");
}

static const char *standby_clause(enum promotion_obstacle obstacle)
{
    if (obstacle == PROMOTION_BEHIND) {
        return ", whose standby was behind";
    }
    if (obstacle == PROMOTION_STALE) {
        return ", whose standby was stale";
    }
    if (obstacle == PROMOTION_STANDBY_SHUT_DOWN) {
        return ", whose standby had shut down";
    }
    return obstacle == PROMOTION_LACKS_VOLUME ? ", whose standby lacks a volume" : "";
}

static void explain_wait(const struct app_view *v, const Fly__V1__AppStandby *entry,
                         const struct promotion_verdict *verdict, char out[static APP_TEXT_SIZE])
{
    const struct app_host *primary = view_host(v, entry->primary);
    const char *state = verdict->obstacle == PROMOTION_SHUT_DOWN ? "shut down without a handover"
                        : primary->report != NULL && !primary->disk_failed ? "cannot serve"
                                                                           : host_absence(primary);
    char span[PROMOTION_SPAN_SIZE];

    if (verdict->unfitness != NULL) {
        (void)snprintf(out, APP_TEXT_SIZE,
                       "host %.40s %s, and volume %.40s does not fail over while host %.40s %s",
                       primary->name, state, entry->volumes[0], view_host(v, entry->standby)->name,
                       verdict->unfitness);
        return;
    }
    promotion_format_span(verdict->loss.span_ms, span);
    (void)snprintf(out, APP_TEXT_SIZE,
                   "host %.40s %s, and only a user can promote volume %.40s%s: `flyrpc volume "
                   "promote %.63s%s` loses %s %s of writes",
                   primary->name, state, entry->volumes[0], standby_clause(verdict->obstacle),
                   entry->volumes[0], primary->report != NULL ? " --force" : "",
                   verdict->loss.estimated ? "an estimated" : "up to", span);
}

static void explain_lag(const Fly__V1__AppStandby *entry, const struct promotion_verdict *verdict,
                        char out[static APP_TEXT_SIZE])
{
    char lag[PROMOTION_SPAN_SIZE];
    char bound[PROMOTION_SPAN_SIZE];

    promotion_format_span(verdict->loss.lag_ms, lag);
    promotion_format_span(loss_bound_ms(entry), bound);
    if (verdict->loss.lag_ms > loss_bound_ms(entry)) {
        (void)snprintf(out, APP_TEXT_SIZE,
                       "the standby of volume %.63s is %s behind, and a failover accepts %s",
                       entry->volumes[0], lag, bound);
    } else {
        (void)snprintf(out, APP_TEXT_SIZE,
                       "the standby of volume %.63s is not yet known to stay within %s",
                       entry->volumes[0], bound);
    }
}

void promotion_explain(const struct app_view *v, const Fly__V1__AppStandby *entry,
                       const struct promotion_verdict *verdict, char out[static APP_TEXT_SIZE])
{
    static const char *const states[] = {
        [PROMOTION_CLEAR] = "can fail over",
        [PROMOTION_NO_COPY] = "has no complete copy on another host that answers",
        [PROMOTION_LACKS_VOLUME] = "has a standby that lacks a volume of the same process",
        [PROMOTION_TIED] =
            "does not fail over, because its process has the setting machine or a shared network",
        [PROMOTION_NO_FAILOVER] = "has a standby without failover",
        [PROMOTION_SUSPENDED] = "cannot fail over until three nodes use etcd",
        [PROMOTION_NO_LEASE] = "is on a host that has no lease yet",
        [PROMOTION_SHUT_DOWN] = "cannot fail over until its standby has the writes of a shutdown",
        [PROMOTION_STANDBY_SHUT_DOWN] =
            "cannot fail over until its standby is back from a shutdown",
        [PROMOTION_STALE] = "cannot fail over until its stale standby has caught up",
    };
    const bool is_lost = view_host(v, entry->primary)->up == NULL || entry->fence != 0;

    if (is_lost && verdict->obstacle != PROMOTION_CLEAR && verdict->obstacle != PROMOTION_NO_COPY) {
        explain_wait(v, entry, verdict, out);
    } else if (verdict->unfitness != NULL) {
        (void)snprintf(out, APP_TEXT_SIZE, "host %s has the standby, and %s",
                       view_host(v, entry->standby)->name, verdict->unfitness);
    } else if (verdict->obstacle == PROMOTION_BEHIND) {
        explain_lag(entry, verdict, out);
    } else {
        (void)snprintf(out, APP_TEXT_SIZE, "volume %.63s %s", entry->volumes[0],
                       states[verdict->obstacle]);
    }
}

/* --- the promotion --- */

/* A full list forgets its oldest promotion within the bound, or else its oldest. */
static size_t index_to_forget(const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < entry->n_promotions; i++) {
        const Fly__V1__StandbyPromotion *p = entry->promotions[i];
        if (p->lag_ms <= p->max_loss_ms && !p->unleased && !p->loss_estimated &&
            !p->shutting_down) {
            return i;
        }
    }
    return 0;
}

static Fly__V1__StandbyPromotion *add_promotion(struct app_draft *d, Fly__V1__AppStandby *entry)
{
    const size_t forgotten =
        entry->n_promotions >= STANDBY_PROMOTIONS_MAX ? index_to_forget(entry) : SIZE_MAX;
    size_t count = 0;

    FLY_CHECK(d->promotion_count < APP_STANDBYS_MAX);
    struct draft_promotion *added = &d->promotions[d->promotion_count++];
    for (size_t i = 0; i < entry->n_promotions && count < STANDBY_PROMOTIONS_MAX - 1; i++) {
        if (i != forgotten) {
            added->list[count++] = entry->promotions[i];
        }
    }
    added->pb = (Fly__V1__StandbyPromotion)FLY__V1__STANDBY_PROMOTION__INIT;
    added->list[count++] = &added->pb;
    entry->promotions = added->list;
    entry->n_promotions = count;
    return &added->pb;
}

void promotion_apply(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry,
                     const struct app_host *host, const char *by)
{
    const struct app_host *former = view_host(v, entry->primary);
    const Fly__V1__StandbyReport *report = standbys_report(host, entry->id);
    Fly__V1__AppStandby judged = *entry;
    char loss_text[APP_TEXT_SIZE];
    char cause[APP_TEXT_SIZE] = "";

    if (host->slice != entry->standby) { /* the record knows only the standby's lag */
        judged.promised_lag_ms = judged.excess_lag_ms = 0;
    }
    const struct loss loss = loss_judge(&judged, report);
    Fly__V1__StandbyPromotion *promotion = add_promotion(d, entry);
    promotion->ended_epoch = entry->epoch;
    promotion->former_primary = entry->primary;
    promotion->primary = host->slice;
    promotion->time_ms = v->wall_ms;
    promotion->by = (char *)(uintptr_t)by;
    promotion->copy_time_ms = report->time_ms;
    promotion->lag_ms = loss.lag_ms;
    promotion->loss_ms = loss.span_ms;
    promotion->max_loss_ms = loss_bound_ms(entry);
    promotion->unleased = !entry->armed;
    promotion->synchronous = entry_is_synchronous(entry, report);
    promotion->loss_estimated = loss.estimated;
    promotion->shutting_down = entry->shutting_down || entry->standby_shut_down;

    entry_promote(entry, host->slice);
    entry->failback_epoch = entry->epoch;
    standbys_keep_copied(entry, report);
    standbys_repoint(d, entry);
    promotion_describe_loss(promotion, loss_text);
    if (by[0] == '\0') {
        (void)snprintf(cause, sizeof cause, ", because %s%s %s",
                       former->departed ? "host " : "", /* its name may be "of slice …" */
                       former->name,
                       former->report != NULL && !former->disk_failed ? "did not renew its lease"
                                                                      : host_absence(former));
    }
    (void)draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_MOVED, v->wall_ms, by,
                      "promoted the standby of volume %s on %s%s: %s", entry->volumes[0],
                      host->name, cause, loss_text);
}
