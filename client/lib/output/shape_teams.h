/* shape_teams - teams and their members as JSON, for commands and for the HTTP API. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_TEAMS_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_TEAMS_H

#include <jansson.h>

#include "fly/v1/edge.pb-c.h"

/* Of a TeamsReply. It also lists the teams that have members but no machine. */
json_t *shape_teams(const ProtobufCMessage *reply);
/* Of a TeamsReply with changes. */
json_t *shape_team_changes(const ProtobufCMessage *reply);
const char *team_change_type(const Fly__V1__TeamChange *change);
json_t *shape_team_change(const Fly__V1__TeamChange *change);

#endif
