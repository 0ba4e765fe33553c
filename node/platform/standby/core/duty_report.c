/* duty_report - the part of duty.h that tells the coordinator about a group. */
#include "node/platform/standby/core/duty.h"
#include "node/platform/standby/core/loss.h"
#include "node/platform/standby/core/synchrony.h"
#include "proto/model/failover.h"

enum { EXCESS_STEP_MS = 15000 }; /* the least by which the recorded lag exceeds the actual one */

/* Rounded up, so that the record changes ever more seldom while the lag grows. */
static uint32_t excess_lag_ms(const struct duty *d, const Fly__V1__AppStandby *e, int64_t lag_ms)
{
    const int64_t step_ms = lag_ms / 4 > EXCESS_STEP_MS ? lag_ms / 4 : EXCESS_STEP_MS;

    if (d->copied_ms == 0 || lag_ms + step_ms >= LOSS_LAG_UNKNOWN) {
        return LOSS_LAG_UNKNOWN;
    }
    const bool still_holds = lag_ms <= e->excess_lag_ms && e->excess_lag_ms != LOSS_LAG_UNKNOWN;
    return still_holds ? e->excess_lag_ms : (uint32_t)(lag_ms + step_ms);
}

/* A new promise needs half of the bound to spare, since it takes time to reach the record. */
static void report_lag(const struct duty *d, const struct duty_facts *f,
                       Fly__V1__StandbyReport *report)
{
    const Fly__V1__AppStandby *e = f->entry;
    const int64_t bound_ms = loss_bound_ms(e);
    const int64_t lag_ms = f->now_ms - (d->copied_ms != 0 ? d->copied_ms : d->lag_peer_ms);
    const bool may_promise = d->protector == e->standby && lag_ms <= bound_ms / 2;
    /* A withdrawal would bar the failover from a hung disk. The lease still bounds the loss. */
    const bool may_keep = lag_ms <= bound_ms || f->disk_verdict_is_due;

    if (d->copied_ms != 0 && may_keep && (e->promised_lag_ms != 0 || may_promise)) {
        report->promised_lag_ms = (uint32_t)bound_ms;
    } else if (lag_ms > bound_ms || e->excess_lag_ms != 0) {
        report->excess_lag_ms = excess_lag_ms(d, e, lag_ms);
    }
}

static void report_lease(const struct duty *d, const struct duty_facts *f,
                         Fly__V1__StandbyReport *report)
{
    if (f->entry == NULL || entry_failover_s(f->entry) == 0) {
        return;
    }
    if (f->entry->primary != f->self) {
        report->unrenewed = f->now_ms - d->renewed_ms > failover_lease_ms(f->entry->failover_s);
        report->quorum_ms = d->quorum_watch.observed_ms - d->quorum_watch.since_ms;
        return;
    }
    report->lapsed = d->lapses.lapsed;
    report->lapse_ages_ms = (int64_t *)(uintptr_t)d->lapses.ages_ms;
    report->n_lapse_ages_ms = d->lapses.count;
    report->renewal = f->disk_failed      ? STANDBY_RENEWAL(DISK_FAILED)
                      : duty_renews(d, f) ? STANDBY_RENEWAL(WORKS)
                                          : STANDBY_RENEWAL(STALLED);
    report_lag(d, f, report);
}

static void report_fence(const struct duty *d, const struct duty_facts *f,
                         Fly__V1__StandbyReport *report)
{
    const int64_t fenced_age_ms = report->age_ms - (f->now_ms - d->fence_ms);

    report->fenced_age_ms = fenced_age_ms > 0 ? fenced_age_ms : 1;
    if (d->fence_count_ms != 0 &&
        f->now_ms - d->fence_count_ms >= (int64_t)f->entry->failover_s * 1000) {
        report->fence = d->fence;
        report->stale = loss_judge(f->entry, report).verdict != LOSS_ACCEPTED;
    }
}

void duty_report(const struct duty *d, const struct duty_facts *f, Fly__V1__StandbyReport *report)
{
    const Fly__V1__AppStandby *e = f->entry;
    const Fly__V1__StandbyCopy *c = f->copy;

    report->failed_move = d->failed_move;
    report_lease(d, f, report);
    if (c == NULL || c->role == ROLE_OLD) {
        return;
    }
    synchrony_report(d, f, report);
    report->epoch = c->epoch;
    report->primary = c->role == ROLE_PRIMARY ? f->self : c->peer;
    report->lease_s = c->role == ROLE_PRIMARY ? d->lease_s : 0;
    report->idle = c->role == ROLE_PRIMARY && !c->sealed && d->move == 0;
    if (copy_whole_volumes(c) == 0 || e == NULL || c->round->pairing != e->pairing ||
        duty_is_doomed(d, c) || f->disk_failed) {
        return;
    }
    report->time_ms = c->round->time_ms;
    report->age_ms = duty_copy_age_ms(d, f);
    report->age_estimated = duty_age_is_estimated(d, f);
    if (d->fence != 0) {
        report_fence(d, f, report);
    }
}
