/* moment - reads a point in time, for every option and HTTP field. docs/reference/TIMES.md has the
 * grammar, and moment_text.h writes times for people. */
#ifndef FLY_CLIENT_LIB_MOMENT_MOMENT_H
#define FLY_CLIENT_LIB_MOMENT_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "client/lib/moment/moment_text.h"
#include "proto/base/status.h"

/* Decides which day "14:00" or "thu 14:00" means, and whether "+2h" or "2h" is a time. */
enum moment_direction { MOMENT_BEHIND, MOMENT_AHEAD };

/* The zone of a text without an offset. */
enum moment_zone {
    MOMENT_LOCAL,
    MOMENT_UTC,
    MOMENT_STATED, /* none: the text must have a date, a time and an offset */
};

struct moment_frame {
    enum moment_direction direction;
    enum moment_zone zone;
    int64_t now_ms;
    int64_t from_ms; /* "14:00", "thu 14:00" and "+2h" count from it; 0: from now */
    int64_t late_ms; /* ahead: a time of day that has passed by less does not mean the next one */
};

/* INVALID_ARGUMENT: the text is no time, or has two readings. A time before 1970 becomes that
 * year's first second, so the result is never 0. */
enum fly_status moment_parse(const char *text, struct moment_frame frame, int64_t *out_ms,
                             struct fly_error *error);

static inline bool moment_parse_exact(const char *text, int64_t *out_ms)
{
    struct fly_error error;

    return moment_parse(text, (struct moment_frame){.zone = MOMENT_STATED}, out_ms, &error) ==
           FLY_OK;
}

static inline enum fly_status moment_parse_ahead(const char *text, int64_t now_ms, int64_t from_ms,
                                                 int64_t *out_ms, struct fly_error *error)
{
    const struct moment_frame frame = {
        .direction = MOMENT_AHEAD, .now_ms = now_ms, .from_ms = from_ms};

    return moment_parse(text, frame, out_ms, error);
}

#endif
