/*
 * platform_hooks - the table through which the HTTP API calls the app platform (dash/platform/).
 *
 * The rest of the dashboard includes no header of the platform and links without it. Every member
 * is required, and runs on the dashboard's thread unless it says otherwise.
 */
#ifndef FLY_DASH_API_PLATFORM_HOOKS_H
#define FLY_DASH_API_PLATFORM_HOOKS_H

#include "dash/api/api.h"

struct api_platform {
    /* These follow the cluster's routes, and share no path with them. The last path is NULL. */
    const struct api_route *routes;
    const char *websocket_path; /* of the route that accepts a WebSocket */
    void (*deliver_hook)(struct api *api, struct http_call *call, const char *name);
    /* May answer a request that matches no route. False: it has not. */
    bool (*refuse_route)(struct http_call *call);

    void (*create)(struct api *api, uint64_t seed); /* before the dashboard's thread starts */
    void (*tick)(struct api *api);
    void (*stop)(struct api *api);    /* before actions_destroy */
    void (*destroy)(struct api *api); /* after it */
};

#endif
