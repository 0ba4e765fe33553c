/* shape_cause - the JSON members that tell programs what a message tells people. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_CAUSE_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_CAUSE_H

#include <jansson.h>

#include "fly/v1/apps.pb-c.h"

/* Adds a member such as "cause":"NEEDS_DOWNTIME", unless the cause is OTHER or unknown. */
void shape_add_cause(json_t *error, Fly__V1__Cause cause);
/* Adds "rollback" if the event completes one. Returns `object`. */
json_t *shape_add_rollback(json_t *object, const Fly__V1__AppEvent *event);

#endif
