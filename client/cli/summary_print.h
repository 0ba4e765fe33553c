/*
 * summary_print - shows the summary of a change (client/lib/output/shape_summary.h) to people.
 *
 * An entry that several services share takes one line. Every removal is shown; if other entries are
 * left out, a last line counts them.
 */
#ifndef FLY_CLIENT_CLI_SUMMARY_PRINT_H
#define FLY_CLIENT_CLI_SUMMARY_PRINT_H

#include "client/cli/command.h"
#include "client/lib/output/shape_summary.h"

/* Among the command's messages, on stderr. */
void summary_say(const struct command *command, const json_t *summary);
/* As lines of a result on stdout, each with its action. */
void summary_put(const json_t *summary);

#endif
