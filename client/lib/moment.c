#include "client/lib/moment.h"

#include <string.h>
#include <strings.h>
#include <time.h>

#include "proto/base/time.h"

/* Reads exactly so many digits behind the separator, unless that is 0. False: *at has not moved. */
static bool take_number(const char **at, char separator, int digits, int *out)
{
    const char *next = *at + (separator != '\0');
    int value = 0;

    if ((separator != '\0' && **at != separator) || strspn(next, "0123456789") < (size_t)digits) {
        return false;
    }
    for (int i = 0; i < digits; i++) {
        value = 10 * value + (*next++ - '0');
    }
    *out = value;
    *at = next;
    return true;
}

static bool take_clock(const char **at, struct tm *t, int *ms)
{
    if (!take_number(at, 'T', 2, &t->tm_hour) && !take_number(at, ' ', 2, &t->tm_hour)) {
        return **at == '\0';
    }
    if (!take_number(at, ':', 2, &t->tm_min)) {
        return false;
    }
    if (take_number(at, ':', 2, &t->tm_sec) && take_number(at, '.', 3, ms)) {
        *at += strspn(*at, "0123456789");
    }
    return true;
}

static bool read_offset(const char *at, int *out_s)
{
    const int sign = at[0] == '-' ? -1 : 1;
    int hours = 0;
    int minutes = 0;

    if (strcmp(at, "Z") == 0) {
        return true;
    }
    const bool good = take_number(&at, sign < 0 ? '-' : '+', 2, &hours) &&
                      take_number(&at, ':', 2, &minutes) && at[0] == '\0';
    *out_s = sign * (hours * 3600 + minutes * 60);
    return good && hours < 24 && minutes < 60;
}

bool moment_parse(const char *text, int64_t now_ms, enum moment_zone zone, int64_t *out_ms)
{
    struct tm given = {.tm_isdst = -1};
    int64_t ago_ms = 0;
    int offset_s = 0;
    int ms = 0;

    if (fly_duration_parse(text, &ago_ms)) {
        *out_ms = now_ms - ago_ms;
        return *out_ms > 0;
    }
    const bool is_date = strlen(text) == strlen("2026-11-01");
    if (!take_number(&text, '\0', 4, &given.tm_year) ||
        !take_number(&text, '-', 2, &given.tm_mon) || !take_number(&text, '-', 2, &given.tm_mday) ||
        !take_clock(&text, &given, &ms) || (text[0] != '\0' && !read_offset(text, &offset_s))) {
        return false;
    }
    given.tm_year -= 1900;
    given.tm_mon--;
    struct tm found = given;
    const time_t seconds =
        text[0] == '\0' && zone == MOMENT_LOCAL ? mktime(&found) : timegm(&found);
    *out_ms = ((int64_t)seconds - offset_s) * 1000 + ms;
    /* Some zones skip midnight, and the day then begins an hour later. */
    return *out_ms > 0 && found.tm_mon == given.tm_mon && found.tm_mday == given.tm_mday &&
           (is_date || (found.tm_hour == given.tm_hour && found.tm_min == given.tm_min));
}

static bool has_offset(const char *text)
{
    return strlen(text) > strlen("2026-11-01") &&
           strpbrk(text + strlen("2026-11-01"), "Z+-") != NULL;
}

static bool is_dated(const char *text)
{
    return strspn(text, "0123456789") == 4 && text[4] == '-';
}

bool moment_parse_exact(const char *text, int64_t *out_ms)
{
    return is_dated(text) && has_offset(text) && moment_parse(text, 0, MOMENT_UTC, out_ms);
}

/* --- times ahead. A *reading* is what a local clock shows, counted in seconds like UTC. --- */

enum { DAY_S = 24 * 3600, WEEK_DAYS = 7, THURSDAY = 4 /* the weekday of 1970-01-01 */ };

static long offset_at(int64_t seconds)
{
    const time_t at = (time_t)seconds;
    struct tm local;

    return localtime_r(&at, &local) != NULL ? local.tm_gmtoff : 0;
}

static int64_t reading_at(int64_t ms)
{
    return ms / 1000 + offset_at(ms / 1000);
}

static enum fly_status resolve_reading(const char *text, int64_t reading_s, int64_t *out_ms,
                                       struct fly_error *error)
{
    const long before = offset_at(reading_s - DAY_S);
    const long after = offset_at(reading_s + DAY_S);
    const bool fits_before = offset_at(reading_s - before) == before;
    const bool fits_after = offset_at(reading_s - after) == after;

    if (before != after && fits_before == fits_after) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a change of daylight time %s '%.40s': give another time, or an ISO "
                             "time with an offset",
                             fits_before ? "repeats" : "skips", text);
    }
    *out_ms = (reading_s - (fits_before ? before : after)) * 1000;
    return FLY_OK;
}

/* "9:30", "14:00" or "14:00:30", as seconds of a day. */
static bool read_time_of_day(const char *at, int64_t *out_s)
{
    int hours = 0;
    int minutes = 0;
    int seconds = 0;

    if ((!take_number(&at, '\0', 2, &hours) && !take_number(&at, '\0', 1, &hours)) ||
        !take_number(&at, ':', 2, &minutes)) {
        return false;
    }
    (void)take_number(&at, ':', 2, &seconds);
    *out_s = hours * 3600 + minutes * 60 + seconds;
    return at[0] == '\0' && hours < 24 && minutes < 60 && seconds < 60;
}

static bool is_word(const char *text, size_t length, const char *word)
{
    return length == strlen(word) && strncasecmp(text, word, length) == 0;
}

/* Sunday is 0. Negative: it is no weekday. */
static int find_weekday(const char *text, size_t length)
{
    static const char *const names[WEEK_DAYS] = {"sunday",   "monday", "tuesday", "wednesday",
                                                 "thursday", "friday", "saturday"};

    for (int day = 0; length >= 3 && day < WEEK_DAYS; day++) {
        if (strncasecmp(text, names[day], length) == 0) {
            return day;
        }
    }
    return -1;
}

static bool read_words(const char *text, int64_t now_ms, int64_t after_ms, int64_t *reading_s)
{
    const size_t length = strchr(text, ' ') != NULL ? strcspn(text, " ") : 0;
    const int weekday = find_weekday(text, length);
    const bool is_tomorrow = is_word(text, length, "tomorrow");
    int64_t day = reading_at(after_ms) / DAY_S;
    int64_t time_s = 0;

    if (!read_time_of_day(text + length + strspn(text + length, " "), &time_s)) {
        return false;
    }
    if (is_tomorrow || is_word(text, length, "today")) {
        *reading_s = (reading_at(now_ms) / DAY_S + is_tomorrow) * DAY_S + time_s;
        return true;
    }
    day += day * DAY_S + time_s <= reading_at(after_ms);
    while (weekday >= 0 && (day + THURSDAY) % WEEK_DAYS != weekday) {
        day++;
    }
    *reading_s = day * DAY_S + time_s;
    return length == 0 || weekday >= 0;
}

enum fly_status moment_parse_ahead(const char *text, int64_t now_ms, int64_t after_ms,
                                   int64_t *out_ms, struct fly_error *error)
{
    int64_t value = 0;

    tzset();
    if (strcasecmp(text, "now") == 0) {
        *out_ms = now_ms;
        return FLY_OK;
    }
    if (text[0] == '+' && fly_duration_parse(text + 1, &value) && value < INT64_MAX - after_ms) {
        *out_ms = after_ms + value;
        return FLY_OK;
    }
    if (moment_parse_exact(text, out_ms)) {
        return FLY_OK;
    }
    if (is_dated(text) && moment_parse(text, 0, MOMENT_UTC, &value)) {
        return resolve_reading(text, value / 1000, out_ms, error);
    }
    if (read_words(text, now_ms, after_ms, &value)) {
        return resolve_reading(text, value, out_ms, error);
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "'%.40s' is not a time such as 14:00, \"thu 14:00\", \"tomorrow 9:30\", "
                         "2026-11-01T09:30 or +2h",
                         text);
}

static const char *format_local(int64_t ms, bool with_day, char out[static MOMENT_TEXT_SIZE])
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm local;

    if (localtime_r(&seconds, &local) == NULL ||
        strftime(out, MOMENT_TEXT_SIZE, with_day ? "%a %Y-%m-%d %H:%M %z" : "%Y-%m-%d %H:%M %Z",
                 &local) == 0) {
        fly_time_format(ms, out);
    }
    return out;
}

const char *moment_format(int64_t ms, char out[static MOMENT_TEXT_SIZE])
{
    return format_local(ms, false, out);
}

const char *moment_format_day(int64_t ms, char out[static MOMENT_TEXT_SIZE])
{
    return format_local(ms, true, out);
}
