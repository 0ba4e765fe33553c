/* detached - the routes for detached waiters, and for the notices of reservations. */
#ifndef FLY_DASH_API_SHARING_DETACHED_H
#define FLY_DASH_API_SHARING_DETACHED_H

#include "dash/api/api_internal.h"

void api_detach(struct api *api, struct http_call *call, const char *rest);
void api_list_detached(struct api *api, struct http_call *call, const char *rest);
void api_withdraw(struct api *api, struct http_call *call, const char *rest);
void api_list_notices(struct api *api, struct http_call *call, const char *rest);

#endif
