/* cordon - the routes that cordon a machine, or all machines of a node, and open them again. */
#ifndef FLY_DASH_API_CORDON_H
#define FLY_DASH_API_CORDON_H

#include "dash/api/api_internal.h"

void api_cordon_machine(struct api *api, struct http_call *call, const char *name);
void api_uncordon_machine(struct api *api, struct http_call *call, const char *name);

#endif
