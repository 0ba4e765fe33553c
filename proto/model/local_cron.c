#include "proto/model/local_cron.h"

#include <stdio.h>
#include <string.h>

enum { MINUTE_S = 60, HOUR_S = 3600, EVERY_HOUR = (1 << 24) - 1, MINUTE_DIGITS = 8 };

#define CHANGE_LIMIT_S (INT64_C(100000000) * MINUTE_S) /* the year 2160 */

/* --- texts --- */

static bool read_digits(const char **at, size_t count, int32_t *out)
{
    for (*out = 0; count > 0 && **at >= '0' && **at <= '9'; count--, (*at)++) {
        *out = *out * 10 + (**at - '0');
    }
    return count == 0;
}

static bool read_offset(const char **at, int32_t *out_s)
{
    const char sign = **at;
    int32_t hours = 0;
    int32_t minutes = 0;

    if (sign != '+' && sign != '-') {
        return false;
    }
    (*at)++;
    const bool ok = read_digits(at, 2, &hours) && read_digits(at, 2, &minutes);
    *out_s = (hours * HOUR_S + minutes * MINUTE_S) * (sign == '-' ? -1 : 1);
    return ok && hours < 24 && minutes < 60;
}

bool local_cron_parse_offsets(const char *text, struct zone_offsets *out)
{
    int32_t minute = 0;

    *out = (struct zone_offsets){0};
    if (!read_offset(&text, &out->before_s)) {
        return false;
    }
    out->after_s = out->before_s;
    if (*text != '/') {
        return *text == '\0';
    }
    text++;
    if (!read_digits(&text, MINUTE_DIGITS, &minute) || *text != '/') {
        return false;
    }
    text++;
    out->change_s = (int64_t)minute * MINUTE_S;
    return read_offset(&text, &out->after_s) && *text == '\0';
}

static void format_offset(int32_t offset_s, char out[static LOCAL_CRON_OFFSET_SIZE])
{
    const unsigned size_s = (unsigned)(offset_s < 0 ? -offset_s : offset_s);

    (void)snprintf(out, LOCAL_CRON_OFFSET_SIZE, "%c%02u%02u", offset_s < 0 ? '-' : '+',
                   size_s / HOUR_S % 24, size_s / MINUTE_S % 60);
}

void local_cron_format_offsets(const struct zone_offsets *offsets,
                               char out[static LOCAL_CRON_OFFSETS_SIZE])
{
    char before[LOCAL_CRON_OFFSET_SIZE];
    char after[LOCAL_CRON_OFFSET_SIZE];

    format_offset(offsets->before_s, before);
    format_offset(offsets->after_s, after);
    if (offsets->change_s <= 0 || offsets->change_s >= CHANGE_LIMIT_S) {
        memcpy(out, before, sizeof before);
        return;
    }
    (void)snprintf(out, LOCAL_CRON_OFFSETS_SIZE, "%s/%08u/%s", before,
                   (unsigned)(offsets->change_s / MINUTE_S) % 100000000, after);
}

void local_cron_format_offset(const struct zone_offsets *offsets, int64_t wall_ms,
                              char out[static LOCAL_CRON_OFFSET_SIZE])
{
    format_offset(wall_ms / 1000 < offsets->change_s ? offsets->before_s : offsets->after_s, out);
}

size_t local_cron_expression_size(const char *text)
{
    const char *space = strrchr(text, ' ');

    return space != NULL && (space[1] == '+' || space[1] == '-') ? (size_t)(space - text)
                                                                 : strlen(text);
}

bool local_cron_parse(const char *text, struct local_cron *out)
{
    const size_t size = local_cron_expression_size(text);
    char expression[LOCAL_CRON_SIZE];

    out->offsets = (struct zone_offsets){0};
    if (size >= sizeof expression) {
        return false;
    }
    memcpy(expression, text, size);
    expression[size] = '\0';
    return cron_parse(expression, &out->cron) &&
           (text[size] == '\0' || local_cron_parse_offsets(text + size + 1, &out->offsets));
}

/* --- the next time --- */

static int64_t next_at_offset(const struct cron *cron, int64_t after_ms, int32_t offset_s)
{
    const int64_t offset_ms = (int64_t)offset_s * 1000;
    const int64_t local_ms = after_ms + offset_ms;

    return cron_next(cron, local_ms > 0 ? local_ms : 0) - offset_ms;
}

int64_t local_cron_next(const struct local_cron *local, int64_t after_ms)
{
    const struct zone_offsets *zone = &local->offsets;
    const int64_t change_ms = zone->change_s * 1000;
    const bool keeps_pace = local->cron.hours == EVERY_HOUR;
    const int64_t jump_ms = keeps_pace ? 0 : (int64_t)(zone->after_s - zone->before_s) * 1000;

    if (zone->change_s == 0 && zone->after_s == 0) {
        return cron_next(&local->cron, after_ms);
    }
    if (after_ms < change_ms) {
        const int64_t next_ms = next_at_offset(&local->cron, after_ms, zone->before_s);
        if (next_ms < change_ms) {
            return next_ms;
        }
        if (next_ms < change_ms + jump_ms) { /* the clock skips that time */
            return change_ms;
        }
    }
    const int64_t resumes_ms = jump_ms < 0 ? change_ms - jump_ms : change_ms;
    return next_at_offset(&local->cron, after_ms >= resumes_ms ? after_ms : resumes_ms - 1,
                          zone->after_s);
}
