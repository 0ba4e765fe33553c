/* webhook - calls of the Notifications service that wait for their outcome, and its JSON. */
#ifndef FLY_CLIENT_LIB_WEBHOOK_H
#define FLY_CLIENT_LIB_WEBHOOK_H

#include <jansson.h>

#include "client/lib/session/session.h"

/* On FLY_OK, `reply` has a WebhookStatus. The caller finishes the reply and the failure. */

/* Returns once every live node with the keys has the setting. "" turns notifications off. */
enum fly_status webhook_set(struct session *session, const char *url, struct rpc_reply *reply,
                            struct failure *failure);
/* Like webhook_set, and also waits for the outcome of the first heartbeat, which may be an error.
 */
enum fly_status webhook_set_heartbeat(struct session *session, const char *url,
                                      struct rpc_reply *reply, struct failure *failure);
/* Whether the webhook also gets the notices of reservations. */
enum fly_status webhook_set_notices(struct session *session, bool on, struct rpc_reply *reply,
                                    struct failure *failure);
/* Returns once the status has the outcome as `test`, which may be an error. */
enum fly_status webhook_test(struct session *session, struct rpc_reply *reply,
                             struct failure *failure);
/* Of a WebhookStatus. */
json_t *webhook_json(const ProtobufCMessage *message);

#endif
