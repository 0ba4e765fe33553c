/* vm_access - the routes for the guests and the offer of a reservation. */
#ifndef FLY_DASH_API_SHARING_VM_ACCESS_H
#define FLY_DASH_API_SHARING_VM_ACCESS_H

#include "dash/api/api_internal.h"

/* `rest` is "ID/USER" for these two. */
void api_allow_guest(struct api *api, struct http_call *call, const char *rest);
void api_remove_guest(struct api *api, struct http_call *call, const char *rest);
void api_offer_vm(struct api *api, struct http_call *call, const char *id);
void api_withdraw_offer(struct api *api, struct http_call *call, const char *id);

#endif
