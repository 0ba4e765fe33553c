/* survey - asks every node that the client knows whether its store works, before a rescue. */
#ifndef FLY_CLIENT_COMMAND_STORE_SURVEY_H
#define FLY_CLIENT_COMMAND_STORE_SURVEY_H

#include "client/cli/command.h"
#include "fly/v1/council.pb-c.h"

/* `view`: the answer of the session's current node, which is not asked again. False: `failure`
 * names a node that has a quorum, or that is reachable and cannot tell. */
bool survey_finds_no_quorum(struct command *command, const Fly__V1__ReplicasReply *view,
                            struct failure *failure);

#endif
