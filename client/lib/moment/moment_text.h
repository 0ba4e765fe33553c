/* moment_text - a start or an end as people read it: in their own zone, and with the weekday. */
#ifndef FLY_CLIENT_LIB_MOMENT_MOMENT_TEXT_H
#define FLY_CLIENT_LIB_MOMENT_MOMENT_TEXT_H

#include <stdint.h>

enum { MOMENT_TEXT_SIZE = 40 };

/* A slice's clock drifts against the wall clock, so it may report an end at 18:00 as 17:59:59.999.
 * Add this to such an end. */
enum { MOMENT_DRIFT_MS = 500 };

enum moment_rounding {
    MOMENT_DOWN,  /* to the minute, for "free until" and for a start; to the second if imminent */
    MOMENT_UP,    /* to the minute, for "free from" and for the end of somebody else's time */
    MOMENT_EXACT, /* with the seconds, unless they are 0 */
    MOMENT_FULL,  /* down, and always with the date and the offset, for a text that people keep */
};

/* "Thu 14:00" for a time in the coming six days, or else "Thu 2026-11-05 14:00". A time that a
 * change of daylight time repeats has its offset too: "Sun 2026-10-25 02:30 +0200". `--at` and
 * `--until` read each form back. Returns `out`. */
const char *moment_text(int64_t ms, int64_t now_ms, enum moment_rounding rounding,
                        char out[static MOMENT_TEXT_SIZE]);

#endif
