/*
 * Variables take precedence over the context of a login, and a user easily forgets that a shell has
 * them. These messages therefore say where commands get their address and token.
 */
#ifndef FLY_CLIENT_CLI_OVERRIDES_H
#define FLY_CLIENT_CLI_OVERRIDES_H

#include "client/lib/config/settings.h"

enum { OVERRIDES_TEXT_SIZE = 256 };

/* Names the variables that override this context, and the command that unsets them. False: there
 * are none, or `context` is empty. */
bool overrides_describe(const char *context, char out[static OVERRIDES_TEXT_SIZE]);
/* The same for the current context, if a variable has displaced its token in these settings. */
bool overrides_describe_current(const struct settings *settings,
                                char out[static OVERRIDES_TEXT_SIZE]);
/* Says where the address and the token came from. False: the user has not chosen them. */
bool overrides_name_sources(const struct settings *settings, char out[static OVERRIDES_TEXT_SIZE]);

#endif
