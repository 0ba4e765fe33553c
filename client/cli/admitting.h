/*
 * admitting - calls that only a node with a signing key can answer.
 */
#ifndef FLY_CLIENT_CLI_ADMITTING_H
#define FLY_CLIENT_CLI_ADMITTING_H

#include "client/cli/command.h"

/* Calls each node that may know, the edge first and then those that admit. A call that may have
 * been executed is not repeated: it could create a second token. Finish reply and failure. */
enum fly_status command_call_admitting(struct command *command, const struct rpc_method *method,
                                       const ProtobufCMessage *request, struct rpc_reply *reply,
                                       struct failure *failure);

#endif
