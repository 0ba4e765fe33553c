/* shape_quota - a user's quota as JSON, for --json and the HTTP API. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_QUOTA_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_QUOTA_H

#include <jansson.h>

#include "fly/v1/edge.pb-c.h"

/* The quota must have `max`. The usage is there if it has `used`. */
json_t *shape_quota(const Fly__V1__Quota *quota);

#endif
