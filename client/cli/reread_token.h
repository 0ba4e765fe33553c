/* reread_token - for commands that may outlive their token. */
#ifndef FLY_CLIENT_CLI_REREAD_TOKEN_H
#define FLY_CLIENT_CLI_REREAD_TOKEN_H

#include "client/cli/command.h"

/* Returns whether the token's file or context has a new one. The next call then connects with it.
 */
bool command_reread_token(struct command *command);

#endif
