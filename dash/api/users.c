/* users - the route that lists the users of the cluster. */
#include "client/lib/output/shape_user.h"
#include "dash/api/api_internal.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"

void api_list_users(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__UsersRequest request = FLY__V1__USERS_REQUEST__INIT;
    char after[TOKEN_SUBJECT_SIZE] = "";
    const struct api_param params[] = {{"after", after, sizeof after}};

    (void)rest;
    if (api_params(call, params, 1)) {
        request.after = after;
        api_forward(api, call, &rpc_edge_users, &request.base, shape_users);
    }
}
