/* holdings - GET /v1/holdings: what a user, a machine or a node has. */
#ifndef FLY_DASH_API_SHARING_HOLDINGS_H
#define FLY_DASH_API_SHARING_HOLDINGS_H

#include "client/lib/holdings.h"
#include "dash/api/api_internal.h"

/* The peers whose VMs may be missing, each once. */
json_t *shape_holdings_absent(const struct holdings *holdings);

#endif
