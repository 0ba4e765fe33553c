/* build_caches - the routes that list and delete the caller's build caches. */
#include "client/lib/app_output/shape_build_cache.h"
#include "dash/api/task.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/edge.rpc.h"

static void forward(struct api *api, struct http_call *call, const struct rpc_method *method)
{
    const Fly__V1__BuildCachesRequest request = FLY__V1__BUILD_CACHES_REQUEST__INIT;

    if (api_params(call, NULL, 0)) {
        api_forward(api, call, method, &request.base, shape_build_caches);
    }
}

void api_list_build_caches(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    forward(api, call, &rpc_edge_build_caches);
}

void api_delete_build_caches(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    forward(api, call, &rpc_edge_delete_build_caches);
}
