/* times - the options --at and --until. */
#ifndef FLY_CLIENT_WORKLOAD_TIMES_H
#define FLY_CLIENT_WORKLOAD_TIMES_H

#include "client/workload/launch_options.h"

/* Each reads its option, --at or --until, and calls command_usage if that is no time or too early.
 * An end counts from `starts_ms`, unless that is 0. */
int64_t times_start(const char *text, int64_t now_ms);
int64_t times_end(const char *text, int64_t starts_ms, int64_t now_ms);
/* Resolves the texts, either of which may be NULL, once the input is otherwise complete. Calls
 * command_usage if they are invalid, or contradict another option. */
void times_complete(struct launch_input *input, const char *at, const char *until);

#endif
