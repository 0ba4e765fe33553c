#include "node/platform/standby/core/loss.h"

#include "proto/model/failover.h"

enum {
    NOTICE_MS = 15000,    /* from the loss of a primary until its standby knows the fence */
    CLOCK_SLACK_MS = 1000 /* a copy that seems newer than this shows that a clock was set back */
};

int64_t loss_bound_ms(const Fly__V1__AppStandby *entry)
{
    const int64_t intervals_ms = (int64_t)STANDBY_MAX_LOSS_INTERVALS * entry->interval_ms;

    if (entry->max_loss_ms != 0) {
        return entry->max_loss_ms;
    }
    return intervals_ms > STANDBY_MAX_LOSS_MS ? intervals_ms : STANDBY_MAX_LOSS_MS;
}

bool loss_bound_is_valid(uint32_t max_loss_ms, uint32_t interval_ms)
{
    return max_loss_ms == 0 ||
           (max_loss_ms <= STANDBY_MAX_LOSS_MAX_MS &&
            max_loss_ms >= (int64_t)STANDBY_MAX_LOSS_MIN_INTERVALS * interval_ms);
}

/* The copy's age at a time after which the primary has not extended its lease. */
static int64_t final_age_ms(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *copy)
{
    int64_t age_ms = copy->age_ms;

    if (entry->fence != 0 && copy->fenced_age_ms != 0) {
        age_ms = copy->fenced_age_ms;
    } else if (entry->fence != 0 && copy->fence == entry->fence) { /* the overview's guess */
        age_ms -= (int64_t)entry->failover_s * 1000;
    }
    return age_ms > 0 ? age_ms : 0;
}

static bool may_be_older(const Fly__V1__StandbyReport *copy)
{
    return copy->age_estimated || copy->age_ms < -CLOCK_SLACK_MS;
}

static bool is_current(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *copy)
{
    const int64_t bound_ms = loss_bound_ms(entry);

    if (entry->sync) {
        return entry_is_synchronous(entry, copy);
    }
    if (entry->promised_lag_ms != 0 && entry->promised_lag_ms <= bound_ms) {
        return true;
    }
    if (entry->excess_lag_ms != 0 || may_be_older(copy)) {
        return false;
    }
    return final_age_ms(entry, copy) + (entry->fence == 0 ? NOTICE_MS : 0) <= bound_ms;
}

/* The record's figure where the copy's age is no better. That age includes the time without a
 * quorum, and may be an estimate. */
static struct loss find_lag(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *copy)
{
    const int64_t age_ms = final_age_ms(entry, copy);
    const uint32_t recorded_ms =
        entry->promised_lag_ms != 0 ? entry->promised_lag_ms : entry->excess_lag_ms;

    if (!entry->armed || recorded_ms == 0 || recorded_ms == LOSS_LAG_UNKNOWN) {
        return (struct loss){.lag_ms = age_ms, .estimated = may_be_older(copy)};
    }
    return (struct loss){.lag_ms =
                             recorded_ms < age_ms || may_be_older(copy) ? recorded_ms : age_ms};
}

struct loss loss_judge(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *copy)
{
    struct loss loss = find_lag(entry, copy);

    loss.verdict = LOSS_ACCEPTED;
    loss.span_ms = loss.lag_ms + (entry->armed ? failover_lease_ms(entry->failover_s) : 0);
    if (entry->shutting_down) {
        loss.verdict = LOSS_SHUT_DOWN;
    } else if (!is_current(entry, copy)) {
        loss.verdict = LOSS_BEHIND;
    } else if (entry->standby_shut_down) {
        loss.verdict = LOSS_STANDBY_SHUT_DOWN;
    }
    return loss;
}
