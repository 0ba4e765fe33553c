/*
 * cron - when something is to be done again and again, as crontab(5) says it: minute, hour, day of
 * the month, month, day of the week; or @hourly, @daily, @weekly, @monthly. All times are UTC;
 * local_cron.h adds a time zone. Pure.
 */
#ifndef FLY_WIRE_CRON_H
#define FLY_WIRE_CRON_H

#include <stdbool.h>
#include <stdint.h>

struct cron {
    uint64_t minutes; /* a bit for each that fits */
    uint64_t hours;
    uint64_t days; /* 1..31 */
    uint64_t months;
    uint64_t weekdays; /* 0..6, from Sunday */
    bool any_day;      /* "*": the day of the week decides */
    bool any_weekday;
};

/* The five fields for @yearly, @annually or @midnight; any other text is returned as it is. Stored
 * schedules never have these words. */
const char *cron_expand(const char *text);
/* False: it is none, or never comes. */
bool cron_parse(const char *text, struct cron *out);
/* The first time after this one, on the wall clock; 0: never. */
int64_t cron_next(const struct cron *cron, int64_t after_ms);

#endif
