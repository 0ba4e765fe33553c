/* moment - a point in the past, as a person or a program names it. */
#ifndef FLY_CLIENT_LIB_MOMENT_H
#define FLY_CLIENT_LIB_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

enum { MOMENT_TEXT_SIZE = 40 };

#define MOMENT_EXAMPLES "30d, 2026-11-01, 2026-11-01T09:30 or 2026-11-01T09:30:00+01:00"

enum moment_zone { MOMENT_UTC, MOMENT_LOCAL };

/* Reads a duration before `now_ms`, a date, or a date and a time. `zone` counts for a text that has
 * no offset. False: the text is none of these, or names a time that does not exist or lies before
 * 1970. */
bool moment_parse(const char *text, int64_t now_ms, enum moment_zone zone, int64_t *out_ms);
/* "2026-11-01 09:30 CET", in the local zone. Returns `out`. */
const char *moment_format(int64_t ms, char out[static MOMENT_TEXT_SIZE]);

#endif
