/* moment - a point in time, as a person or a program names it. */
#ifndef FLY_CLIENT_LIB_MOMENT_H
#define FLY_CLIENT_LIB_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "client/lib/moment_text.h"
#include "proto/base/status.h"

#define MOMENT_EXAMPLES "30d, 2026-11-01, 2026-11-01T09:30 or 2026-11-01T09:30:00+01:00"

enum moment_zone { MOMENT_UTC, MOMENT_LOCAL };

/* Reads a duration before `now_ms`, a date, or a date and a time. `zone` counts for a text that has
 * no offset. False: the text is none of these, or names a time that does not exist or lies before
 * 1970. */
bool moment_parse(const char *text, int64_t now_ms, enum moment_zone zone, int64_t *out_ms);
/* Reads only a date and a time with an offset, as RFC 3339 has them. */
bool moment_parse_exact(const char *text, int64_t *out_ms);
/* Reads a coming time in the local zone: "now", a date and a time, "today 14:00", "tomorrow 9:30",
 * or else "14:00", "thu 14:00" or "+2h", which count from `after_ms`. A local time that a change of
 * daylight time skips or repeats is INVALID_ARGUMENT. */
enum fly_status moment_parse_ahead(const char *text, int64_t now_ms, int64_t after_ms,
                                   int64_t *out_ms, struct fly_error *error);
/* "Sun 2026-11-01 09:30 +0100", in the local zone. Returns `out`. */
const char *moment_format_day(int64_t ms, char out[static MOMENT_TEXT_SIZE]);
/* "2026-11-01 09:30 CET", in the local zone. Returns `out`. */
const char *moment_format(int64_t ms, char out[static MOMENT_TEXT_SIZE]);

#endif
