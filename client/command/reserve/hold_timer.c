#include "client/command/reserve/hold_timer.h"

#include "proto/base/check.h"

enum {
    MARGIN_MAX_MS = 5000, /* for dying processes, and for the clocks of two owners */
    DRIFT_DIVISOR = 1000, /* NTP changes the rate of each clock by at most 1/2000 */
    KILL_AGAIN_MS = 100,
};

#define ENDLESS_MS (INT64_C(1) << 40)

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t grace_ms(const struct hold_grant *grant)
{
    return least(grant->pace_ms / 6, HOLD_GRACE_MAX_S * 1000LL);
}

static int64_t last_moment_ms(const struct hold_grant *grant)
{
    return grant->until_ms - least(grant->pace_ms / 12, MARGIN_MAX_MS);
}

struct hold_grant hold_grant_of(int64_t sent_ms, int64_t left_ms, int64_t lease_ms,
                                int64_t total_ms)
{
    const int64_t granted_ms = least(left_ms, lease_ms);

    return (struct hold_grant){
        .until_ms = sent_ms + granted_ms - granted_ms / DRIFT_DIVISOR,
        .pace_ms = total_ms <= 0 ? lease_ms : least(lease_ms, total_ms > 1000 ? total_ms / 2 : 500),
        .is_last = total_ms > 0 && left_ms < lease_ms};
}

struct hold_grant hold_grant_of_end(int64_t sent_ms, int64_t left_ms, int64_t total_ms)
{
    const int64_t granted_ms = least(left_ms, ENDLESS_MS);
    struct hold_grant grant = hold_grant_of(sent_ms, 0, HOLD_LEASE_DEFAULT_S * 1000LL, total_ms);

    grant.until_ms = sent_ms + granted_ms - granted_ms / DRIFT_DIVISOR;
    grant.is_last = grant.may_shorten = true;
    return grant;
}

int64_t hold_interval_ms(const struct hold_grant *grant)
{
    return least(grant->pace_ms / 6, HOLD_INTERVAL_MAX_S * 1000LL);
}

int64_t hold_notice_ms(const struct hold_grant *grant)
{
    return last_moment_ms(grant) - grace_ms(grant);
}

void hold_timer_init(struct hold_timer *timer, const struct hold_grant *grant)
{
    *timer = (struct hold_timer){.grant = *grant, .terminate_ms = INT64_MAX, .kill_ms = INT64_MAX};
}

void hold_timer_renewed(struct hold_timer *timer, const struct hold_grant *grant)
{
    if (grant->until_ms > timer->grant.until_ms || grant->may_shorten) {
        timer->grant = *grant;
    }
    timer->grant.is_last = grant->is_last;
}

void hold_timer_stop(struct hold_timer *timer, enum hold_cause cause, int64_t now_ms)
{
    const int64_t terminate_ms = cause == HOLD_EXITED ? now_ms + HOLD_LINGER_MS : now_ms;
    const int64_t most_ms = cause == HOLD_ENDED ? HOLD_ENDED_GRACE_MS : INT64_MAX;

    FLY_CHECK(cause != HOLD_RUNNING);
    if (timer->cause == HOLD_RUNNING) {
        timer->cause = cause;
    }
    timer->terminate_ms = least(timer->terminate_ms, terminate_ms);
    timer->kill_ms = least(timer->kill_ms, terminate_ms + least(most_ms, grace_ms(&timer->grant)));
}

enum hold_action hold_timer_step(struct hold_timer *timer, int64_t now_ms, int64_t *next_ms)
{
    const int64_t due_ms = hold_notice_ms(&timer->grant);

    if (now_ms >= due_ms) {
        hold_timer_stop(timer, timer->grant.is_last ? HOLD_TIME_UP : HOLD_UNRENEWED, now_ms);
    }
    const int64_t kill_ms = least(timer->kill_ms, last_moment_ms(&timer->grant));
    if (now_ms >= kill_ms) {
        timer->kill_ms = kill_ms;
        timer->terminated = true;
        *next_ms = now_ms + KILL_AGAIN_MS;
        return HOLD_KILL;
    }
    const bool terminates = !timer->terminated && now_ms >= timer->terminate_ms;
    timer->terminated = timer->terminated || terminates;
    *next_ms = timer->terminated ? kill_ms : least(due_ms, timer->terminate_ms);
    return terminates ? HOLD_TERMINATE : HOLD_WAIT;
}
