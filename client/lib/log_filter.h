/*
 * log_filter - selects log lines by time and text, in the same way for `flyrpc logs` and the
 * dashboard. A line is "2026-11-21T09:30:00.123Z out hello". Pure.
 */
#ifndef FLY_CLIENT_LIB_LOG_FILTER_H
#define FLY_CLIENT_LIB_LOG_FILTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/time.h"

/* All zero: every line passes. */
struct log_filter {
    char since[FLY_TIME_TEXT_SIZE]; /* as fly_time_format writes it */
    char until[FLY_TIME_TEXT_SIZE]; /* likewise; lines of this time and later do not pass */
    const char *search;             /* a part of the text; the case of ASCII letters is ignored */
};

/* False: the period contains no time. */
bool log_filter_has_period(const struct log_filter *filter);
/* The offset of the text, after the time and the source. 0: the line has another form. */
size_t log_filter_text_offset(const char *line, size_t size);
/* A NUL must follow the line. */
bool log_filter_passes(const struct log_filter *filter, const char *line, size_t size);

#endif
