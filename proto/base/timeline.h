/*
 * timeline - the rules for a wall clock that may be wrong. Pure; clock_watch.h keeps a host's
 * timeline.
 *
 * A timeline is a list of eras. Within an era, the wall clock and the boot clock ran together. A
 * jump of the wall clock, or a downtime of over a day, starts a new era. An era is settled once it
 * has lasted for a day of uptime.
 *
 * 1. Time that the boot clock has measured always counts, and so does a downtime of up to a day.
 * 2. The time that a jump or a longer downtime has skipped counts only when the new era is settled.
 * 3. A time stamp ages from the moment at which the clock showed it, even if that clock was wrong.
 * 4. A stored time that lies over a day ahead was written by a wrong clock.
 *
 * Whatever deletes, destroys or forgets by age asks timeline_age_ms or timeline_passed_ms.
 * Validity (of tokens and certificates) and renewals follow the wall clock itself.
 */
#ifndef FLY_BASE_TIMELINE_H
#define FLY_BASE_TIMELINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TIMELINE_SETTLE_MS INT64_C(86400000)
#define TIMELINE_DOWNTIME_MS INT64_C(86400000)
#define TIMELINE_AHEAD_MS INT64_C(86400000)
#define TIMELINE_JUMP_MS INT64_C(60000) /* a smaller step is an ordinary adjustment */
/* A host saves its timeline this often, so a power cut can lose that much of an era. */
#define TIMELINE_SAVE_MS INT64_C(3600000)
/* A clock outside the years 2020 to 2099 is wrong, however long it holds. */
#define TIMELINE_EARLIEST_MS INT64_C(1577836800000)
#define TIMELINE_LATEST_MS INT64_C(4102444800000)

enum { TIMELINE_ERAS_MAX = 32, TIMELINE_BOOT_SIZE = 40, TIMELINE_TEXT_SIZE = 4096 };

struct timeline_reading {
    int64_t boot_ms;
    int64_t wall_ms;
};

struct timeline_era {
    int64_t from_ms; /* the first and the last time that the wall clock showed */
    int64_t to_ms;
    int64_t since_ms; /* the time that has counted since `to_ms` */
    bool settled;
};

/* What began the current era. The values are those of fly.v1.ClockJumpKind. */
enum timeline_jump {
    TIMELINE_JUMP_NONE, /* the clock is settled, or it has never jumped and shows a possible date */
    TIMELINE_JUMP_UNCONFIRMED,
    TIMELINE_JUMP_CORRECTION, /* the clock is back at the time of the last credible era */
    TIMELINE_JUMP_DOWNTIME,   /* the step was found at a start */
};

/* All zeros is an empty timeline. */
struct timeline {
    struct timeline_era eras[TIMELINE_ERAS_MAX]; /* the oldest first; the last is the current one */
    uint32_t count;
    int64_t held_ms;     /* the uptime of the current era */
    int64_t jump_ms;     /* the step that started the current era; 0: it is the first */
    bool after_downtime; /* that step was found at a start, so it may be a true downtime */
    int64_t boot_ms;     /* of the last reading */
    char boot_id[TIMELINE_BOOT_SIZE];
};

/* The first reading of a process, on an empty or a decoded timeline. */
void timeline_start(struct timeline *t, const char *boot_id, struct timeline_reading now);
/* A later reading. Returns whether an era began or became settled. */
bool timeline_advance(struct timeline *t, struct timeline_reading now);

/* The following functions describe the moment of the last reading. */

int64_t timeline_wall_ms(const struct timeline *t);
/* Whether the present time has held for a day. A new timeline is not settled. */
bool timeline_is_settled(const struct timeline *t);
/* The time that has certainly passed since a wall clock showed `stamp_ms`; never negative. A stamp
 * in the future that this host's clock never showed has the age 0: see timeline_is_ahead. */
int64_t timeline_age_ms(const struct timeline *t, int64_t stamp_ms);
/* The latest date that has certainly passed, for deadlines such as a token's expiry. It is the wall
 * clock while that is settled, and 0 until a first era has settled. */
int64_t timeline_passed_ms(const struct timeline *t);
/* How far the wall clock is ahead of the time that the last credible era would show now. It is
 * about 0 while the clock is settled, and after a wrong clock has been corrected. */
int64_t timeline_error_ms(const struct timeline *t);
enum timeline_jump timeline_last_jump(const struct timeline *t);
/* Whether the wall clock disagrees with the last credible era. A timeline that has never settled
 * also doubts the time since `known_ms`, a date from its state directory, unless it is short. */
bool timeline_is_in_doubt(const struct timeline *t, int64_t known_ms);
/* Whether this host's clock showed the stamp while it was ahead: that time never held for a day,
 * and the present one has. */
bool timeline_is_refuted(const struct timeline *t, int64_t stamp_ms);

/* Whether a correct clock can show this time. */
bool timeline_is_possible(int64_t wall_ms);
/* Whether a stored "last time" must be discarded, and the next run be computed from `wall_ms`. */
bool timeline_is_ahead(int64_t stored_ms, int64_t wall_ms);

/* Returns the length of the text. */
size_t timeline_encode(const struct timeline *t, char out[static TIMELINE_TEXT_SIZE]);
/* False: the text is damaged, and `out` is empty. */
bool timeline_decode(const char *text, struct timeline *out);

#endif
