/* quotas - the routes that list and replace users' quotas. */
#ifndef FLY_DASH_API_QUOTAS_H
#define FLY_DASH_API_QUOTAS_H

#include "dash/api/api_internal.h"

void api_list_quotas(struct api *api, struct http_call *call, const char *rest);
void api_set_quota(struct api *api, struct http_call *call, const char *subject);
void api_set_default_quota(struct api *api, struct http_call *call, const char *rest);

#endif
