/*
 * app_argument - the values for `app` in a command_spec whose first argument is an app.
 *
 * After command_begin, words[0] is the app, so the command need not know where it came from.
 */
#ifndef FLY_CLIENT_APPS_APP_ARGUMENT_H
#define FLY_CLIENT_APPS_APP_ARGUMENT_H

#include "client/cli/command.h"

/* The app is the argument, -a, or else that of the current directory (app_directory.h). The command
 * then says which app it uses, and exits 64 if the directory leaves any doubt. */
extern const struct command_app app_argument;
/* The app is the argument or -a. For commands that destroy an app, or for which it is optional. */
extern const struct command_app app_argument_explicit;

/* For `follows_app`: a release number or a count. */
bool app_argument_is_number(const char *word);

#endif
