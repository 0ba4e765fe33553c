#include "node/platform/standby/core/withdrawal.h"

#include "node/platform/standby/core/synchrony.h"

/* Only the time shows some obstacles, such as the loss of the standby's host. */
static bool fence_is_futile(const struct duty *d, const struct duty_facts *f)
{
    const int64_t limit_ms = (int64_t)f->entry->failover_s * 1000 + WITHDRAWAL_OVERDUE_MS;
    const bool is_overdue = d->fence_count_ms != 0 && f->now_ms - d->fence_count_ms >= limit_ms;

    return entry_bars_failover(f->entry) || f->entry->standby_unfit || is_overdue;
}

/* Whether the coordinator would certainly lift the fence if it heard this host. */
static bool is_healthy(const struct duty *d, const struct duty_facts *f)
{
    return !f->runs_no_programs && !lapses_may_forfeit(&d->lapses);
}

static bool lifts_fence(const struct duty *d, const struct duty_facts *f)
{
    if (entry_is_forced(f->entry) || synchrony_awaits_disk_verdict(f)) {
        return false;
    }
    return is_healthy(d, f) || fence_is_futile(d, f);
}

static enum withdrawal find_need(const struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__AppStandby *e = f->entry;
    Fly__V1__StandbyReport report = FLY__V1__STANDBY_REPORT__INIT;

    if (!f->quorum || !duty_renews(d, f)) {
        return WITHDRAW_NOTHING;
    }
    duty_report(d, f, &report);
    if (report.epoch != e->epoch || report.primary != f->self) {
        return WITHDRAW_NOTHING; /* the host has handed over, or is not the primary yet */
    }
    /* The standby may have reported its copy as fit under this fence, so the fence must go too. */
    if (e->fence != 0) {
        return lifts_fence(d, f) ? WITHDRAW_FENCE : WITHDRAW_NOTHING;
    }
    if (e->stream != 0 && report.next_stream != 0) {
        return WITHDRAW_STREAM;
    }
    if (report.excess_lag_ms > e->excess_lag_ms) {
        return WITHDRAW_LAG;
    }
    return e->promised_lag_ms != 0 && report.promised_lag_ms == 0 ? WITHDRAW_PROMISE
                                                                  : WITHDRAW_NOTHING;
}

enum withdrawal withdrawal_next(struct duty *d, const struct duty_facts *f)
{
    const enum withdrawal need = find_need(d, f);
    if (need == WITHDRAW_NOTHING) {
        d->unanswered_ms = 0;
    } else if (d->unanswered_ms == 0) {
        d->unanswered_ms = f->now_ms;
    }
    return f->now_ms - d->unanswered_ms >= WITHDRAWAL_PATIENCE_MS ? need : WITHDRAW_NOTHING;
}
