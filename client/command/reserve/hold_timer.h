/*
 * hold_timer - when a held reservation is renewed, and when its command must stop. Pure.
 *
 * The owner ends a reservation one lease after it has applied the last renewal. It cannot apply a
 * renewal before the client has sent it, so the client counts from the time of sending:
 *
 *     sent     renew    renew    renew    renew  SIGTERM  SIGKILL  earliest end
 *     0 s      10 s     20 s     30 s     40 s    45 s     55 s     60 s
 *
 * All times are of a clock that counts suspension.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_HOLD_TIMER_H
#define FLY_CLIENT_COMMAND_RESERVE_HOLD_TIMER_H

#include <stdbool.h>
#include <stdint.h>

enum {
    HOLD_LEASE_DEFAULT_S = 60,
    HOLD_LEASE_MIN_S = 5,
    HOLD_LEASE_MAX_S = 86400,
    HOLD_INTERVAL_MAX_S = 10,   /* a renewal also brings the news of a destroy */
    HOLD_GRACE_MAX_S = 10,      /* between SIGTERM and SIGKILL */
    HOLD_ENDED_GRACE_MS = 1000, /* the same, if the machine may have its next holder */
    HOLD_LINGER_MS = 1000,      /* for processes that outlive the command, such as a `tee` */
};

/* Why the processes have to stop. The first cause stays. */
enum hold_cause {
    HOLD_RUNNING,
    HOLD_EXITED,    /* the command has ended by itself */
    HOLD_TIME_UP,   /* the total time is over */
    HOLD_UNRENEWED, /* the lease is about to end */
    HOLD_DESTROYED, /* somebody asked for the end, and the machine waits for us */
    HOLD_ENDED,     /* the machine may have its next holder already */
    HOLD_ABANDONED, /* the client or its guard has died */
};

enum hold_action { HOLD_WAIT, HOLD_TERMINATE, HOLD_KILL };

/* What an acknowledged renewal proves. */
struct hold_grant {
    int64_t until_ms; /* the earliest time at which the owner may end the reservation */
    int64_t pace_ms;  /* the intervals above are fractions of this: the lease, or less */
    bool is_last;     /* the total time ends then */
    bool may_shorten; /* there is no lease, so this replaces a longer grant too */
};

/* Caller's memory; fields may be read. */
struct hold_timer {
    struct hold_grant grant;
    int64_t terminate_ms; /* these two are INT64_MAX until there is a cause */
    int64_t kill_ms;
    enum hold_cause cause;
    bool terminated;
};

/* `left_ms` is the owner's answer. A short `total_ms` quickens the pace, so that stopping takes
 * only a small part of it. 0: the total time has no limit. */
struct hold_grant hold_grant_of(int64_t sent_ms, int64_t left_ms, int64_t lease_ms,
                                int64_t total_ms);
/* Of a reservation without a lease, which ends after `left_ms`, or never with INT64_MAX. */
struct hold_grant hold_grant_of_end(int64_t sent_ms, int64_t left_ms, int64_t total_ms);
/* The time from the sending of this renewal to that of the next. */
int64_t hold_interval_ms(const struct hold_grant *grant);
/* When the command gets SIGTERM, unless a renewal follows. */
int64_t hold_notice_ms(const struct hold_grant *grant);

void hold_timer_init(struct hold_timer *timer, const struct hold_grant *grant);
/* A renewal never shortens the lease. A stop that has begun goes on. */
void hold_timer_renewed(struct hold_timer *timer, const struct hold_grant *grant);
/* A later cause can only hasten the stop. */
void hold_timer_stop(struct hold_timer *timer, enum hold_cause cause, int64_t now_ms);
/* Says what to do to the processes now, and in *next_ms when to ask again. HOLD_TERMINATE comes at
 * most once. HOLD_KILL repeats, because a process may fork while it is being killed. */
enum hold_action hold_timer_step(struct hold_timer *timer, int64_t now_ms, int64_t *next_ms);

#endif
