/* command_line - reads a command line into a request. */
#ifndef FLY_CLIENT_DEPLOY_REQUEST_COMMAND_LINE_H
#define FLY_CLIENT_DEPLOY_REQUEST_COMMAND_LINE_H

#include "client/cli/command.h"
#include "client/deploy/request/request.h"

/* Begins the command `flyrpc deploy`. May call command_usage. */
void deploy_options_parse(struct command *command, struct deploy_request *request, int argc,
                          char **argv);
/* Parsing blanks the values of --build-arg in `argv`. This puts them into the environment, for a
 * child that repeats the command line. */
void deploy_options_pass_on(const struct deploy_request *request);

/* Writes the options of the table for SETTING_IN_DEPLOY or SETTING_IN_APPS_SET, and returns their
 * number. Those that the command refuses are hidden, so that the refusal can give its reason. */
size_t deploy_options_list(enum setting_entry entry,
                           struct argp_option out[static APP_SETTINGS_MAX]);

#endif
