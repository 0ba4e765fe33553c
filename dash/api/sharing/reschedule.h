/* reschedule - POST /v1/bookings/{id}/reschedule */
#ifndef FLY_DASH_API_SHARING_RESCHEDULE_H
#define FLY_DASH_API_SHARING_RESCHEDULE_H

#include "dash/api/api_internal.h"

/* `words` is a name, or ids with commas between them. */
void api_reschedule(struct api *api, struct http_call *call, const char *words);

#endif
