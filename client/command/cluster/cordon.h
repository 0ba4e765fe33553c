/* cordon - what cordon, uncordon and drain share. */
#ifndef FLY_CLIENT_CORDON_H
#define FLY_CLIENT_CORDON_H

#include "client/cli/command.h"
#include "client/lib/cordoning.h"

#define CORDON_REASON_HELP "Why, which 'flyrpc machines', 'why' and 'history' then show"

/* The value of --reason, or calls command_usage. */
const char *cordon_take_reason(const char *value);
/* Cordons the machines of a node, or one machine, or ends that. Returns the exit code, and has
 * shown a failure. */
int cordon_ask(struct command *command, struct cordon *cordon);

#endif
