/* http_status - requests / from the host port of one replica, bypassing the load balancer. */
#ifndef FLY_CLIENT_HEALTH_HTTP_STATUS_H
#define FLY_CLIENT_HEALTH_HTTP_STATUS_H

#include "fly/v1/common.pb-c.h"

enum { HTTP_STATUS_UNREACHABLE = -1, HTTP_STATUS_NONE = 0 /* no HTTP response in time */ };

/* The status code, or one of the values above. `check` may be NULL; only its Host header is sent,
 * because other headers may hold credentials and the connection is not encrypted. */
int http_status_get(const Fly__V1__Vm *vm, const Fly__V1__HealthSettings *check);

#endif
