/*
 * An app keeps no option of a failed first deploy, so flyrpc prints the command to repeat. Such
 * output ends up in CI logs and bug reports. The command is therefore built from the parsed
 * request, where no abbreviation can hide a token, a login or the value of a variable.
 */
#ifndef FLY_CLIENT_DEPLOY_REQUEST_REPEAT_H
#define FLY_CLIENT_DEPLOY_REQUEST_REPEAT_H

#include "client/cli/command.h"
#include "client/deploy/request/request.h"

/* Call it before the deploy changes the request's texts. The result lasts until the process ends.
 */
json_t *repeat_describe(const struct command *command, const struct deploy_request *request);
void repeat_print(const struct command *command, const json_t *repeat);

#endif
