/*
 * log_tail - shortens the last lines of a crashing program's log, for a failure's message. Pure.
 *
 * A line is "TIME SOURCE TEXT". The keeper's lines about restarts divide the log into runs.
 */
#ifndef FLY_CLIENT_LIB_OUTPUT_LOG_TAIL_H
#define FLY_CLIENT_LIB_OUTPUT_LOG_TAIL_H

#include <stddef.h>

/* Passes the lines to `put`, but omits each run that only repeats the one before it, and the
 * keeper's state "creating". It may shorten lines in place. Returns the number of omitted runs. */
size_t log_tail_put(char **lines, size_t count, void (*put)(void *user, const char *line),
                    void *user);

#endif
