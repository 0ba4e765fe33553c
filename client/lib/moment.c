#include "client/lib/moment.h"

#include <string.h>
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

const char *moment_format(int64_t ms, char out[static MOMENT_TEXT_SIZE])
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm local;

    if (localtime_r(&seconds, &local) == NULL ||
        strftime(out, MOMENT_TEXT_SIZE, "%Y-%m-%d %H:%M %Z", &local) == 0) {
        fly_time_format(ms, out);
    }
    return out;
}
