/* tending - the routes about cleaning and checking machines. */
#include "client/lib/output/shape_care.h"
#include "dash/api/api_internal.h"
#include "dash/api/task.h"
#include "fly/v1/tending.rpc.h"

void api_declare_machine_ready(struct api *api, struct http_call *call, const char *name)
{
    Fly__V1__DeclareReadyRequest request = FLY__V1__DECLARE_READY_REQUEST__INIT;

    if (api_params(call, NULL, 0)) {
        request.machine = (char *)(uintptr_t)name;
        api_forward(api, call, &rpc_tending_declare_ready, &request.base, shape_machine_ready);
    }
}

void api_get_tending(struct api *api, struct http_call *call, const char *rest)
{
    const Fly__V1__TendingStatusRequest request = FLY__V1__TENDING_STATUS_REQUEST__INIT;

    (void)rest;
    if (api_params(call, NULL, 0)) {
        api_forward(api, call, &rpc_tending_status, &request.base, shape_tending);
    }
}
