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

/* Like app_argument, and then app_argument_find_service. Not for commands that delete anything. */
extern const struct command_app app_argument_or_service;

/* Replaces a first argument SERVICE with APP/SERVICE, if the app of the current directory has that
 * service, and the word means no app or VM. */
void app_argument_find_service(struct command *command);
/* Whether an app has or had this name. True also if the cluster does not tell. */
bool app_argument_may_be_app(struct command *command, const char *word);

/* For `follows_app`: a release number or a count. */
bool app_argument_is_number(const char *word);

#endif
