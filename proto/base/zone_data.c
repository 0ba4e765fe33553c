#include "proto/base/zone_data.h"

#include <string.h>

#include "proto/base/check.h"

enum {
    HOUR_S = 3600,
    DAY_S = 24 * HOUR_S,
    HEADER_SIZE = 44,
    TYPE_SIZE = 6,
    RULE_SIZE = 128,
    MEAN_YEAR_S = 31556952,
    OFFSET_MAX_S = DAY_S - 1,
};

/* --- the rule for the times after the table, such as CET-1CEST,M3.5.0,M10.5.0/3 --- */

/* The `week`th `weekday` of the month, where week 5 is the last. */
struct rule_date {
    int32_t month;
    int32_t week;
    int32_t weekday;
    int32_t time_s; /* on the clock before the change */
};

struct rule {
    int32_t standard_s;
    int32_t summer_s; /* the same: the offset never changes */
    struct rule_date start;
    struct rule_date end;
};

static bool skip(const char **at, char expected)
{
    if (**at != expected) {
        return false;
    }
    (*at)++;
    return true;
}

static bool read_number(const char **at, int32_t min, int32_t max, int32_t *out)
{
    const char *start = *at;

    for (*out = 0; **at >= '0' && **at <= '9' && *out <= max; (*at)++) {
        *out = *out * 10 + (**at - '0');
    }
    return *at != start && *out >= min && *out <= max;
}

static bool skip_name(const char **at)
{
    if (skip(at, '<')) {
        *at += strcspn(*at, ">");
        return skip(at, '>');
    }
    const size_t size = strspn(*at, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");
    *at += size;
    return size > 0;
}

/* [+-]hours[:minutes[:seconds]] */
static bool read_time(const char **at, int32_t *out_s)
{
    const bool negative = skip(at, '-');
    int32_t hours = 0;
    int32_t minutes = 0;
    int32_t seconds = 0;

    (void)skip(at, '+');
    const bool ok = read_number(at, 0, 167, &hours) &&
                    (!skip(at, ':') || read_number(at, 0, 59, &minutes)) &&
                    (!skip(at, ':') || read_number(at, 0, 59, &seconds));
    *out_s = (hours * HOUR_S + minutes * 60 + seconds) * (negative ? -1 : 1);
    return ok;
}

/* A rule counts westward. */
static bool read_offset(const char **at, int32_t *out_s)
{
    const bool ok = read_time(at, out_s);

    *out_s = -*out_s;
    return ok;
}

static bool read_date(const char **at, struct rule_date *out)
{
    out->time_s = 2 * HOUR_S;
    return skip(at, ',') && skip(at, 'M') && read_number(at, 1, 12, &out->month) && skip(at, '.') &&
           read_number(at, 1, 5, &out->week) && skip(at, '.') &&
           read_number(at, 0, 6, &out->weekday) && (!skip(at, '/') || read_time(at, &out->time_s));
}

static bool read_rule(const char *at, struct rule *out)
{
    if (!skip_name(&at) || !read_offset(&at, &out->standard_s)) {
        return false;
    }
    out->summer_s = out->standard_s;
    if (*at == '\0') {
        return true;
    }
    out->summer_s += HOUR_S;
    if (!skip_name(&at) || (*at != ',' && !read_offset(&at, &out->summer_s))) {
        return false;
    }
    if (strncmp(at, ",0/0,J365/", strlen(",0/0,J365/")) == 0) { /* summer time all year */
        out->standard_s = out->summer_s;
        return true;
    }
    return read_date(&at, &out->start) && read_date(&at, &out->end) && *at == '\0';
}

/* Days from 1970 to the first of the month. Month 13 is the next January. */
static int64_t first_day(int64_t year, int32_t month)
{
    static const int16_t before[] = {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365};
    enum { LEAP_DAYS_BEFORE_1970 = 477 };
    const int64_t last = month > 2 ? year : year - 1; /* whose February has passed */

    FLY_CHECK(month >= 1 && month <= 13);
    return (year - 1970) * 365 + before[month - 1] + last / 4 - last / 100 + last / 400 -
           LEAP_DAYS_BEFORE_1970;
}

/* The first such change after `from_s`. */
static int64_t next_change(const struct rule_date *date, int32_t offset_s, int64_t from_s)
{
    enum { THURSDAY = 4 };
    int64_t change_s = INT64_MIN;

    for (int64_t year = 1969 + from_s / MEAN_YEAR_S; change_s <= from_s; year++) {
        const int64_t first = first_day(year, date->month);
        const int64_t to_weekday = ((date->weekday - first - THURSDAY) % 7 + 7) % 7;
        int64_t day = first + to_weekday + 7 * (int64_t)(date->week - 1);
        if (day >= first_day(year, date->month + 1)) {
            day -= 7;
        }
        change_s = day * DAY_S + date->time_s - offset_s;
    }
    return change_s;
}

static struct zone_offsets follow_rule(const struct rule *rule, int64_t from_s)
{
    if (rule->summer_s == rule->standard_s) {
        return (struct zone_offsets){rule->standard_s, rule->standard_s, 0};
    }
    const int64_t start_s = next_change(&rule->start, rule->standard_s, from_s);
    const int64_t end_s = next_change(&rule->end, rule->summer_s, from_s);
    return start_s < end_s ? (struct zone_offsets){rule->standard_s, rule->summer_s, start_s}
                           : (struct zone_offsets){rule->summer_s, rule->standard_s, end_s};
}

/* --- the table --- */

struct table {
    size_t change_count;
    size_t type_count;
    const uint8_t *times;
    const uint8_t *indexes;
    const uint8_t *types;
};

static uint64_t big_endian(const uint8_t *at, size_t size)
{
    uint64_t value = 0;

    for (size_t i = 0; i < size; i++) {
        value = value << 8 | at[i];
    }
    return value;
}

/* Tables with leap seconds count time differently, and are refused. */
static bool read_table(struct fly_reader *r, size_t time_size, struct table *out)
{
    const uint8_t *header = fly_get_bytes(r, HEADER_SIZE);

    if (header == NULL || memcmp(header, "TZif", 4) != 0 || header[4] < '2' ||
        big_endian(header + 28, 4) != 0) {
        return false;
    }
    out->change_count = big_endian(header + 32, 4);
    out->type_count = big_endian(header + 36, 4);
    out->times = fly_get_bytes(r, out->change_count * time_size);
    out->indexes = fly_get_bytes(r, out->change_count);
    out->types = fly_get_bytes(r, out->type_count * TYPE_SIZE);
    (void)fly_get_bytes(r, big_endian(header + 20, 4) + big_endian(header + 24, 4) +
                               big_endian(header + 40, 4));
    for (size_t i = 0; !r->failed && i < out->change_count; i++) {
        r->failed = out->indexes[i] >= out->type_count;
    }
    return !r->failed && out->type_count > 0;
}

static int32_t offset_of(const struct table *t, size_t type)
{
    return (int32_t)(uint32_t)big_endian(t->types + type * TYPE_SIZE, 4);
}

/* Some entries change only the zone's abbreviation. */
static struct zone_offsets follow_table(const struct table *t, int64_t from_s, int64_t *last_s)
{
    int32_t offset_s = offset_of(t, 0);

    for (size_t i = 0; i < t->change_count; i++) {
        const int32_t next_s = offset_of(t, t->indexes[i]);
        *last_s = (int64_t)big_endian(t->times + 8 * i, 8);
        if (*last_s > from_s && next_s != offset_s) {
            return (struct zone_offsets){offset_s, next_s, *last_s};
        }
        offset_s = next_s;
    }
    return (struct zone_offsets){offset_s, offset_s, 0};
}

/* The rule stands between two newlines at the end of the file, and may be empty. */
static bool read_footer(struct fly_reader *r, const struct fly_bytes file,
                        char out[static RULE_SIZE])
{
    const uint8_t *start = fly_get_bytes(r, 1);
    const size_t rest = start != NULL ? (size_t)(file.data + file.size - start) : 0;

    if (rest < 2 || rest > RULE_SIZE || start[0] != '\n' || start[rest - 1] != '\n') {
        return false;
    }
    memcpy(out, start + 1, rest - 2);
    out[rest - 2] = '\0';
    return true;
}

static bool is_offset(int32_t offset_s)
{
    return offset_s >= -OFFSET_MAX_S && offset_s <= OFFSET_MAX_S;
}

bool zone_name_ok(const char *name)
{
    const size_t size =
        strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_+-/");

    return name[0] >= 'A' && name[0] <= 'Z' && size < ZONE_NAME_SIZE && name[size] == '\0';
}

bool zone_data_offsets(struct fly_bytes file, int64_t from_s, struct zone_offsets *out)
{
    struct fly_reader r = fly_reader_over(file.data, file.size);
    char footer[RULE_SIZE];
    struct table table;
    struct rule rule = {0};
    int64_t last_s = 0;

    /* The first table is for readers with 32-bit times. */
    if (!read_table(&r, 4, &table) || !read_table(&r, 8, &table) ||
        !read_footer(&r, file, footer) || (footer[0] != '\0' && !read_rule(footer, &rule))) {
        return false;
    }
    *out = follow_table(&table, from_s, &last_s);
    if (out->change_s == 0 && footer[0] != '\0' && last_s <= UINT32_MAX) {
        *out = follow_rule(&rule, last_s > from_s ? last_s : from_s);
    }
    return is_offset(out->before_s) && is_offset(out->after_s);
}
