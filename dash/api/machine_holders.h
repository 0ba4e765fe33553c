/* machine_holders - completes a page of machines with their reservations, which only slices know.
 */
#ifndef FLY_DASH_API_MACHINE_HOLDERS_H
#define FLY_DASH_API_MACHINE_HOLDERS_H

#include "dash/api/api_internal.h"

/* Takes `page`, and responds with it even if no edge answers. */
void api_reply_with_holders(struct api *api, struct http_call *call, json_t *page);

#endif
