#include "client/lib/moment/moment_words.h"

#include <string.h>
#include <strings.h>
#include <time.h>

#include "client/lib/moment/local_clock.h"
#include "proto/base/check.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static const char *skip_blanks(const char *at)
{
    return at + strspn(at, " ");
}

/* Reads exactly so many digits behind the separator, unless that is 0. False: *at has not moved. */
static bool take_number(const char **at, char separator, int digits, int *out)
{
    const char *next = *at + (separator != '\0');
    int value = 0;

    if ((separator != '\0' && **at != separator) || strspn(next, DIGITS) < (size_t)digits) {
        return false;
    }
    for (int i = 0; i < digits; i++) {
        value = 10 * value + (*next++ - '0');
    }
    *out = value;
    *at = next;
    return true;
}

/* Takes a whole word that is this one, or has at least `least` of its first letters. */
static bool take_word(const char **at, const char *word, size_t least)
{
    const char *next = skip_blanks(*at);
    const size_t length = strspn(next, LETTERS);

    if (length < least || strncasecmp(next, word, length) != 0) {
        return false;
    }
    *at = next + length;
    return true;
}

static void take_day_name(const char **at, struct moment_words *out)
{
    static const char *const near[] = {"yesterday", "today", "tomorrow"};
    static const char *const weekdays[] = {"sunday",   "monday", "tuesday", "wednesday",
                                           "thursday", "friday", "saturday"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(near); i++) {
        if (take_word(at, near[i], strlen(near[i]))) {
            out->kind = MOMENT_DAY_NEAR;
            out->day = (int64_t)i - 1;
            return;
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(weekdays); i++) {
        if (take_word(at, weekdays[i], 3)) {
            out->weekday = (int)i;
            *at += **at == ',';
            return;
        }
    }
}

static bool take_date(const char **at, struct moment_words *out)
{
    int year = 0;
    int month = 0;
    int day = 0;

    if (!take_number(at, '\0', 4, &year) || !take_number(at, '-', 2, &month) ||
        !take_number(at, '-', 2, &day)) {
        return false;
    }
    struct tm date = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day};
    out->kind = MOMENT_DAY_DATE;
    out->day = timegm(&date) / LOCAL_DAY_S;
    return date.tm_mon == month - 1 && date.tm_mday == day;
}

static void take_fraction(const char **at, int32_t *out_ms)
{
    if (**at != '.' || strspn(*at + 1, DIGITS) == 0) {
        return;
    }
    ++*at;
    for (int32_t scale = 100; **at >= '0' && **at <= '9'; ++*at, scale /= 10) {
        *out_ms += (**at - '0') * scale;
    }
}

/* "9:30", "14:00:30.5", "2pm" or "2:30 pm". RFC 3339 allows the 60th second. */
static bool take_clock(const char **at, struct moment_words *out)
{
    int hours = 0;
    int minutes = 0;
    int seconds = 0;

    if (!take_number(at, '\0', 2, &hours) && !take_number(at, '\0', 1, &hours)) {
        return false;
    }
    const bool has_minutes = take_number(at, ':', 2, &minutes);
    if (has_minutes && take_number(at, ':', 2, &seconds)) {
        take_fraction(at, &out->fraction_ms);
    }
    const bool is_pm = take_word(at, "pm", 2);
    if (is_pm || take_word(at, "am", 2)) {
        if (hours < 1 || hours > 12) {
            return false;
        }
        hours = hours % 12 + (is_pm ? 12 : 0);
    } else if (!has_minutes) {
        return false;
    }
    out->has_clock = true;
    out->clock_s = hours * 3600 + minutes * 60 + seconds;
    return hours < 24 && minutes < 60 && seconds <= (out->kind == MOMENT_DAY_DATE ? 60 : 59);
}

/* "Z", "UTC", "+01:00", "+0100", "+01" or "CET". */
static bool take_zone(const char **at, struct moment_words *out)
{
    const char *next = skip_blanks(*at);
    const size_t length = strspn(next, LETTERS);
    int hours = 0;
    int minutes = 0;

    if ((next == *at && take_word(at, "Z", 1)) || take_word(at, "UTC", 3)) {
        out->has_offset = true;
    } else if (length >= 3 && length < sizeof out->abbreviation) {
        memcpy(out->abbreviation, next, length);
        *at = next + length;
    } else if (next[0] == '+' || next[0] == '-') {
        *at = next;
        out->has_offset = take_number(at, next[0], 2, &hours);
        (void)(take_number(at, ':', 2, &minutes) || take_number(at, '\0', 2, &minutes));
        out->offset_s = (next[0] == '-' ? -1 : 1) * (hours * 3600 + minutes * 60);
        return out->has_offset && hours < 24 && minutes < 60;
    }
    return true;
}

bool moment_words_read(const char *text, struct moment_words *out)
{
    *out = (struct moment_words){.weekday = -1};
    take_day_name(&text, out);
    text = skip_blanks(text);
    if (out->kind == MOMENT_DAY_NONE && strspn(text, DIGITS) == 4) {
        if (!take_date(&text, out)) {
            return false;
        }
        if (strcasecmp(text, "Z") == 0 || skip_blanks(text)[0] == '\0') {
            return take_zone(&text, out);
        }
        if (strchr("Tt ", text[0]) == NULL) {
            return false;
        }
        text = skip_blanks(text + 1);
    }
    return take_clock(&text, out) && take_zone(&text, out) && skip_blanks(text)[0] == '\0';
}
