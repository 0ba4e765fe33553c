/* line - the routes of the line of launches that wait for room. */
#ifndef FLY_DASH_API_SHARING_LINE_H
#define FLY_DASH_API_SHARING_LINE_H

#include "dash/api/api_internal.h"

void api_list_waiters(struct api *api, struct http_call *call, const char *rest);
void api_wait_in_line(struct api *api, struct http_call *call, const char *rest);
void api_leave_line(struct api *api, struct http_call *call, const char *ticket);

#endif
