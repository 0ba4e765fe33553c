/* time_argument - times and durations on a command line. */
#ifndef FLY_CLIENT_CLI_TIME_ARGUMENT_H
#define FLY_CLIENT_CLI_TIME_ARGUMENT_H

#include <argp.h>

#include "client/lib/moment/moment.h"

/* Calls command_usage if the option's text is no time. */
int64_t time_argument(const char *option, const char *text, struct moment_frame frame);
/* The same for a local time before now. */
int64_t time_argument_behind(const char *option, const char *text, int64_t now_ms);

/* Makes one argument of each time or duration that lacks its quotes, as in --at thu 14:00. An
 * option takes one if its help calls the value TIME, DURATION or WHEN. A table may be NULL. Returns
 * the new `argc`. */
int time_argument_join(const struct argp_option *const *tables, size_t table_count, int argc,
                       char **argv);
/* Calls command_usage if a surplus word is the rest of a duration. `previous` may be NULL. */
void time_argument_check_rest(const char *previous, const char *word);

#endif
