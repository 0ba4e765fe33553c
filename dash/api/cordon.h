/* cordon - the routes for the machines that a restore has closed. */
#ifndef FLY_DASH_API_CORDON_H
#define FLY_DASH_API_CORDON_H

#include "dash/api/api_internal.h"

void api_list_restored_machines(struct api *api, struct http_call *call, const char *rest);
void api_open_restored_machines(struct api *api, struct http_call *call, const char *rest);

#endif
