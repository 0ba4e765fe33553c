#include "proto/model/cron.h"

#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "proto/base/check.h"
#include "proto/base/time.h"

enum { MINUTE_MS = 60000, HOUR = 60, DAY = 24 * HOUR, DAYS_MAX = 8 * 366 + 1, VALUE_MAX = 99 };

struct field {
    unsigned from;
    unsigned to;
    const char *names; /* of three letters each, from `from` on */
};

/* --- reading --- */

static bool get_value(const char **at, const struct field *f, unsigned *out)
{
    const char *c = *at;
    unsigned value = 0;

    for (const char *name = f->names; name != NULL && *name != '\0'; name += 3) {
        if (strncasecmp(c, name, 3) == 0) {
            *out = f->from + (unsigned)(name - f->names) / 3;
            *at += 3;
            return true;
        }
    }
    for (; *c >= '0' && *c <= '9' && value <= VALUE_MAX; c++) {
        value = value * 10 + (unsigned)(*c - '0');
    }
    const bool any = c != *at;
    *at = c;
    *out = value;
    return any && value >= f->from && value <= f->to;
}

/* "*", "3", "mon-fri", "0-30/10", and several of them with commas between. */
static bool get_field(const char **at, const struct field *f, uint64_t *out)
{
    static const struct field steps = {.from = 1, .to = VALUE_MAX};

    for (*out = 0;; (*at)++) {
        unsigned first = f->from;
        unsigned last = f->to;
        unsigned step = 1;
        if (**at == '*') {
            (*at)++;
        } else if (!get_value(at, f, &first)) {
            return false;
        } else if (**at == '-') {
            (*at)++;
            if (!get_value(at, f, &last) || last < first) {
                return false;
            }
        } else {
            last = **at == '/' ? f->to : first;
        }
        if (**at == '/') {
            (*at)++;
            if (!get_value(at, &steps, &step)) {
                return false;
            }
        }
        for (unsigned value = first; value <= last; value += step) {
            *out |= UINT64_C(1) << value;
        }
        if (**at != ',') {
            return true;
        }
    }
}

const char *cron_expand(const char *text)
{
    if (strcmp(text, "@yearly") == 0 || strcmp(text, "@annually") == 0) {
        return "0 0 1 1 *";
    }
    return strcmp(text, "@midnight") == 0 ? "0 0 * * *" : text;
}

bool cron_parse(const char *text, struct cron *out)
{
    static const struct field fields[] = {
        {0, 59, NULL},
        {0, 23, NULL},
        {1, 31, NULL},
        {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
        {0, 7, "sunmontuewedthufrisat"},
    };
    static const char *const words[][2] = {{"@hourly", "0 * * * *"},
                                           {"@daily", "0 0 * * *"},
                                           {"@weekly", "0 0 * * 0"},
                                           {"@monthly", "0 0 1 * *"}};
    uint64_t bits[FLY_ARRAY_COUNT(fields)];

    *out = (struct cron){.minutes = 0};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(words); i++) {
        text = strcmp(text, words[i][0]) == 0 ? words[i][1] : text;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(fields); i++) {
        text += strspn(text, " \t");
        out->any_day = i == 2 ? *text == '*' : out->any_day;
        out->any_weekday = i == 4 ? *text == '*' : out->any_weekday;
        if (!get_field(&text, &fields[i], &bits[i]) || strchr(" \t", *text) == NULL) {
            return false; /* the end is a NUL, which strchr finds too */
        }
    }
    text += strspn(text, " \t");
    out->minutes = bits[0];
    out->hours = bits[1];
    out->days = bits[2];
    out->months = bits[3];
    out->weekdays = (bits[4] | bits[4] >> 7) & 0x7f; /* 7 is Sunday, too */
    return *text == '\0' && cron_next(out, 0) != 0;
}

/* --- the next time --- */

struct date {
    unsigned year;
    unsigned month;
    unsigned day;
};

static unsigned digits(const char *at, size_t count)
{
    unsigned value = 0;

    for (size_t i = 0; i < count; i++) {
        value = value * 10 + (unsigned)(at[i] - '0');
    }
    return value;
}

static void next_day(struct date *d)
{
    static const uint8_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    const bool leap = d->year % 4 == 0 && (d->year % 100 != 0 || d->year % 400 == 0);

    if (++d->day > days[d->month - 1] + (d->month == 2 && leap ? 1U : 0U)) {
        d->day = 1;
        d->month++;
    }
    if (d->month > 12) {
        d->month = 1;
        d->year++;
    }
}

/* As cron always had it: if both days are told, one of them is enough. */
static bool day_fits(const struct cron *c, const struct date *d, unsigned weekday)
{
    const bool day = (c->days >> d->day & 1) != 0;
    const bool in_week = (c->weekdays >> weekday & 1) != 0;

    return (c->months >> d->month & 1) != 0 &&
           (c->any_day || c->any_weekday ? day && in_week : day || in_week);
}

int64_t cron_next(const struct cron *cron, int64_t after_ms)
{
    const int64_t next = after_ms / MINUTE_MS + 1;
    int64_t day = next / DAY;
    unsigned minute = (unsigned)(next % DAY);
    char text[FLY_TIME_TEXT_SIZE];

    fly_time_format(day * DAY * MINUTE_MS, text); /* "2026-11-21T…" */
    struct date date = {digits(text, 4), digits(text + 5, 2), digits(text + 8, 2)};
    for (unsigned i = 0; i < DAYS_MAX; i++, day++, minute = 0) {
        const bool fits = day_fits(cron, &date, (unsigned)((day + 4) % 7)); /* 1970: a Thursday */
        for (; fits && minute < DAY; minute++) {
            if ((cron->hours >> minute / HOUR & 1) != 0 &&
                (cron->minutes >> minute % HOUR & 1) != 0) {
                return (day * DAY + minute) * MINUTE_MS;
            }
        }
        next_day(&date);
    }
    return 0;
}
