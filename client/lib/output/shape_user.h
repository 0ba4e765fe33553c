/*
 * shape_user - the users of a cluster as JSON. See docs/reference/JSON.md.
 */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_USER_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_USER_H

#include <jansson.h>

#include "fly/v1/edge.pb-c.h"

json_t *shape_user(const Fly__V1__User *user);
/* Of a UsersReply. */
json_t *shape_users(const ProtobufCMessage *reply);

#endif
