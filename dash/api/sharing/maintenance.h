/* maintenance - the route that plans a maintenance, or carries it out. */
#ifndef FLY_DASH_API_SHARING_MAINTENANCE_H
#define FLY_DASH_API_SHARING_MAINTENANCE_H

#include "dash/api/api_internal.h"

void api_maintain(struct api *api, struct http_call *call, const char *rest);

#endif
