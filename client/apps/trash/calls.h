/* calls - reads the trash for the commands of flyrpc. */
#ifndef FLY_CLIENT_APPS_TRASH_CALLS_H
#define FLY_CLIENT_APPS_TRASH_CALLS_H

#include "client/cli/command.h"
#include "fly/v1/trash.pb-c.h"

enum { TRASH_LOOK_MS = 4000, TRASH_PAUSE_MS = 200, TRASH_ID_TEXT_SIZE = 24 };

/* Replaces `reply`, in which the result lies. NULL: the call failed and was shown, and *code is the
 * exit code. */
const Fly__V1__TrashReply *trash_call(struct command *command, const struct rpc_method *method,
                                      const ProtobufCMessage *request, struct rpc_reply *reply,
                                      int *code);
/* Lists the entries of `subject` within TRASH_LOOK_MS, and shows no failure. `status` may be NULL.
 */
const Fly__V1__TrashReply *trash_look(struct command *command, const char *subject,
                                      struct rpc_reply *reply, enum fly_status *status);
/* Names the unreachable hosts. Returns the exit code of a command whose result needs all hosts. */
int trash_say_hosts(const struct command *command, const Fly__V1__TrashReply *told);
/* The newest such entry; of several copies, one that has its data. NULL: there is none. */
const Fly__V1__TrashEntry *trash_newest(const Fly__V1__TrashReply *told, Fly__V1__TrashKind kind,
                                        const char *name);

#endif
