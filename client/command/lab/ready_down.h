/*
 * ready_down - `flyrpc machines ready --all-down`. It reports a passed check for each machine that
 * is down, because a check, unlike a declaration, can never skip a cleaning.
 */
#ifndef FLY_CLIENT_COMMAND_LAB_READY_DOWN_H
#define FLY_CLIENT_COMMAND_LAB_READY_DOWN_H

#include "client/cli/command.h"

/* Returns the exit code. */
int ready_down_run(struct command *command);

#endif
