/* sharing_routes - the handlers in dash/api/sharing/, for the table of routes. */
#ifndef FLY_DASH_API_SHARING_ROUTES_H
#define FLY_DASH_API_SHARING_ROUTES_H

#include "dash/api/api_internal.h"

/* detached.c */

void api_detach(struct api *api, struct http_call *call, const char *rest);
void api_list_detached(struct api *api, struct http_call *call, const char *rest);
void api_withdraw(struct api *api, struct http_call *call, const char *rest);
void api_list_notices(struct api *api, struct http_call *call, const char *rest);

/* line.c */

void api_list_waiters(struct api *api, struct http_call *call, const char *rest);
void api_wait_in_line(struct api *api, struct http_call *call, const char *rest);
void api_leave_line(struct api *api, struct http_call *call, const char *ticket);

/* maintenance.c */

void api_maintain(struct api *api, struct http_call *call, const char *rest);

/* reschedule.c */

/* `words` is a name, or ids with commas between them. */
void api_reschedule(struct api *api, struct http_call *call, const char *words);

/* timeline.c */

void api_get_timeline(struct api *api, struct http_call *call, const char *rest);

/* vm_access.c */

/* `rest` is "ID/USER" for these two. */
void api_allow_guest(struct api *api, struct http_call *call, const char *rest);
void api_remove_guest(struct api *api, struct http_call *call, const char *rest);
void api_offer_vm(struct api *api, struct http_call *call, const char *id);
void api_withdraw_offer(struct api *api, struct http_call *call, const char *id);

#endif
