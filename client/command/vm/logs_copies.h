/*
 * logs_copies - what the copies of an app print, as one log: each line begins with the copy's id.
 */
#ifndef FLY_CLIENT_LOGS_COPIES_H
#define FLY_CLIENT_LOGS_COPIES_H

#include "client/cli/command.h"

/* `argv`: of `flyrpc logs`, in which command->words[0] names the app. The exit code. */
int logs_copies(struct command *command, int argc, char **argv);

#endif
