#include "client/lib/moment/moment_text.h"

#include <stdbool.h>
#include <stdio.h>
#include <time.h>

#include "client/lib/moment/local_clock.h"

enum { MINUTE_MS = 60 * 1000, IMMINENT_MS = 2 * MINUTE_MS, COMING_S = 6 * LOCAL_DAY_S };

/* The last minute of the year 9999 in every zone. */
#define LAST_MS INT64_C(253402214340000)

static int64_t rounded_s(int64_t ms, int64_t now_ms, enum moment_rounding rounding)
{
    /* The minute of an imminent end may have begun, and could not be asked for. */
    const bool is_imminent = rounding == MOMENT_DOWN && ms > now_ms && ms - now_ms < IMMINENT_MS;

    if (rounding == MOMENT_UP) {
        return (ms + MINUTE_MS - 1) / MINUTE_MS * 60;
    }
    return rounding == MOMENT_EXACT || is_imminent ? ms / 1000 : ms / MINUTE_MS * 60;
}

const char *moment_text(int64_t ms, int64_t now_ms, enum moment_rounding rounding,
                        char out[static MOMENT_TEXT_SIZE])
{
    const time_t at_s = rounded_s(ms < 0 ? 0 : ms > LAST_MS ? LAST_MS : ms, now_ms, rounding);
    struct tm local = {0};
    int64_t instants_s[2];
    char weekday[sizeof "Thu"];
    char date[sizeof " 2026-11-05"] = "";
    char clock[sizeof "14:00:30"];
    char offset[sizeof " +0200"] = "";

    tzset();
    const int64_t reading_s = local_reading_s(at_s);
    const int64_t now_reading_s = local_reading_s(now_ms / 1000);
    const bool is_full = rounding == MOMENT_FULL || local_instants(reading_s, instants_s) > 1;
    const bool is_coming =
        at_s * 1000 > now_ms && reading_s > now_reading_s && reading_s - now_reading_s <= COMING_S;

    (void)localtime_r(&at_s, &local);
    (void)strftime(weekday, sizeof weekday, "%a", &local);
    (void)strftime(clock, sizeof clock, local.tm_sec != 0 ? "%H:%M:%S" : "%H:%M", &local);
    if (is_full || !is_coming) {
        (void)strftime(date, sizeof date, " %Y-%m-%d", &local);
    }
    if (is_full) {
        (void)strftime(offset, sizeof offset, " %z", &local);
    }
    (void)snprintf(out, MOMENT_TEXT_SIZE, "%s%s %s%s", weekday, date, clock, offset);
    return out;
}
