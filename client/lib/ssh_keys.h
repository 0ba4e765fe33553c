/* ssh_keys - reads users' SSH keys from the cluster, and gives them their JSON. */
#ifndef FLY_CLIENT_LIB_SSH_KEYS_H
#define FLY_CLIENT_LIB_SSH_KEYS_H

#include <jansson.h>

#include "client/lib/session/session.h"
#include "fly/v1/ssh_keys.pb-c.h"

/* Makes one of the two reading calls of SshKeys. A cluster that cannot store keys has neither keys
 * nor removals: the result is then FLY_OK, and the reply has no message. */
enum fly_status ssh_keys_ask(struct session *session, const struct rpc_method *method,
                             const ProtobufCMessage *request, int64_t timeout_ms,
                             struct rpc_reply *reply, struct failure *failure);

json_t *shape_ssh_key(const Fly__V1__SshKey *key);
/* Of a ListSshKeysReply, which may be NULL: an array. */
json_t *shape_ssh_keys(const ProtobufCMessage *message);
/* Of an SshKeyChange. */
json_t *shape_ssh_key_change(const ProtobufCMessage *message);

#endif
