/* shape_member_event - the JSON of a watch's members, which the command and the HTTP API share. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_MEMBER_EVENT_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_MEMBER_EVENT_H

#include <jansson.h>

#include "fly/v1/edge.pb-c.h"

/* "member_died" */
const char *shape_member_event_type(const Fly__V1__MemberEvent *event);
json_t *shape_member_event(const Fly__V1__MemberEvent *event);
/* Announces the complete list of members that the message has. */
json_t *shape_members_reset(const Fly__V1__WatchReply *message);

#endif
