#include "client/lib/moment/moment.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "client/lib/moment/local_clock.h"
#include "client/lib/moment/moment_words.h"
#include "proto/base/time.h"

enum { WEEK_DAYS = 7, THURSDAY = 4 /* the weekday of 1970-01-01 */, TEXT_MAX = 128 };

static enum fly_status refuse_form(const char *text, const struct moment_frame *frame,
                                   struct fly_error *error)
{
    return fly_error_set(
        error, FLY_INVALID_ARGUMENT, "'%.40s' is not a time such as %s", text,
        frame->zone == MOMENT_STATED ? "2026-11-01T09:30:00Z"
        : frame->direction == MOMENT_AHEAD
            ? "14:00, 2pm, \"thu 14:00\", \"tomorrow 9:30\", 2026-11-01T09:30 or +2h"
            : "10m, 30d, 14:00, \"yesterday 9:30\", 2026-11-01 or 2026-11-01T09:30");
}

/* "now", and "+2h" or "in 2h" ahead, or "2h" or "2h ago" behind. */
static bool read_relative(const char *text, const struct moment_frame *frame, int64_t *out_ms)
{
    const size_t size = strlen(text);
    char duration[TEXT_MAX];
    int64_t ms = 0;

    if (strcasecmp(text, "now") == 0) {
        *out_ms = frame->now_ms;
        return true;
    }
    if (frame->direction == MOMENT_AHEAD) {
        const bool has_plus = text[0] == '+';
        return (has_plus || strncasecmp(text, "in ", 3) == 0) &&
               fly_duration_parse(text + (has_plus ? 1 : 3), &ms) &&
               !__builtin_add_overflow(has_plus ? frame->from_ms : frame->now_ms, ms, out_ms);
    }
    const bool has_ago = size > 4 && strcasecmp(text + size - 4, " ago") == 0;
    return snprintf(duration, sizeof duration, "%.*s", (int)size - (has_ago ? 4 : 0), text) <
               TEXT_MAX &&
           fly_duration_parse(duration, &ms) && !__builtin_sub_overflow(frame->now_ms, ms, out_ms);
}

static int weekday_of(int64_t day)
{
    return (int)((day % WEEK_DAYS + WEEK_DAYS + THURSDAY) % WEEK_DAYS);
}

/* What the clock that the words refer to shows at this time. */
static int64_t reading_at(const struct moment_words *words, int64_t ms)
{
    return words->has_offset ? ms / 1000 + words->offset_s : local_reading_s(ms / 1000);
}

/* In days since 1970-01-01. */
static int64_t day_of(const struct moment_words *words, const struct moment_frame *frame)
{
    if (words->kind == MOMENT_DAY_DATE) {
        return words->day;
    }
    if (words->kind == MOMENT_DAY_NEAR) {
        return reading_at(words, frame->now_ms) / LOCAL_DAY_S + words->day;
    }
    const int step = frame->direction == MOMENT_AHEAD ? 1 : -1;
    const int64_t from_s = reading_at(words, frame->from_ms - frame->late_ms);
    const bool has_passed = words->clock_s <= from_s % LOCAL_DAY_S;
    int64_t day = from_s / LOCAL_DAY_S + (has_passed == (step > 0) ? step : 0);

    while (words->weekday >= 0 && weekday_of(day) != words->weekday) {
        day += step;
    }
    return day;
}

static bool has_abbreviation(int64_t instant_s, const char *abbreviation)
{
    const time_t at = (time_t)instant_s;
    struct tm local;

    return localtime_r(&at, &local) != NULL && strcasecmp(local.tm_zone, abbreviation) == 0;
}

/* An abbreviation such as CST means several zones, so only the user's own counts. */
static enum fly_status resolve_local(const char *text, const struct moment_words *words,
                                     int64_t reading_s, int64_t *out_s, struct fly_error *error)
{
    int64_t instants_s[2];
    const int count = local_instants(reading_s, instants_s);

    *out_s = instants_s[0];
    if (words->abbreviation[0] != '\0' && count > 0) {
        for (int i = 0; i < count; i++) {
            if (has_abbreviation(instants_s[i], words->abbreviation)) {
                *out_s = instants_s[i];
                return FLY_OK;
            }
        }
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "'%.40s' is not in your time zone: give an offset, such as +01:00",
                             text);
    }
    /* A day begins at its first instant, also where daylight time changes at midnight. */
    if (count == 1 || !words->has_clock) {
        return FLY_OK;
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "a change of daylight time %s '%.40s': give another time, or an ISO "
                         "time with an offset",
                         count > 1 ? "repeats" : "skips", text);
}

static enum fly_status read_absolute(const char *text, const struct moment_frame *frame,
                                     int64_t *out_ms, struct fly_error *error)
{
    struct moment_words words;

    if (!moment_words_read(text, &words) ||
        (frame->zone != MOMENT_LOCAL && words.abbreviation[0] != '\0') ||
        (frame->zone == MOMENT_STATED &&
         !(words.kind == MOMENT_DAY_DATE && words.has_clock && words.has_offset))) {
        return refuse_form(text, frame, error);
    }
    words.has_offset = words.has_offset || frame->zone == MOMENT_UTC;
    const int64_t day = day_of(&words, frame);
    const int64_t reading_s = day * LOCAL_DAY_S + words.clock_s;
    int64_t instant_s = reading_s - words.offset_s;

    if (words.weekday >= 0 && words.weekday != weekday_of(day)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "in '%.40s', the weekday is not that of the date", text);
    }
    const enum fly_status status =
        words.has_offset ? FLY_OK : resolve_local(text, &words, reading_s, &instant_s, error);
    *out_ms = instant_s * 1000 + words.fraction_ms;
    return status;
}

enum fly_status moment_parse(const char *text, struct moment_frame frame, int64_t *out_ms,
                             struct fly_error *error)
{
    int64_t ms = 0;

    if (frame.zone == MOMENT_LOCAL) {
        tzset();
    }
    frame.from_ms = frame.from_ms != 0 ? frame.from_ms : frame.now_ms;
    const enum fly_status status = frame.zone != MOMENT_STATED && read_relative(text, &frame, &ms)
                                       ? FLY_OK
                                       : read_absolute(text, &frame, &ms, error);
    if (status == FLY_OK) {
        *out_ms = ms > 1000 ? ms : 1000;
    }
    return status;
}
