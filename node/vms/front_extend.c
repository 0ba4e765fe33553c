/* front_extend - Extend and Lease at the edge. */
#include "fly/v1/edge.rpc.h"
#include "node/server/handler.h"

static void refuse(struct front *f, const struct front_request *in)
{
    (void)f;
    front_turn_away(in->call, FLY_UNIMPLEMENTED, FLY__V1__REASON__REASON_NONE, false, NULL,
                    "this node cannot change the end of a VM");
}

const struct front_method extend_methods[] = {
    {&rpc_edge_extend, .scope = TOKEN_SCOPE_LAUNCH, .route = ROUTE_EDGE, .handle = refuse},
    {&rpc_edge_lease, .scope = TOKEN_SCOPE_LAUNCH, .route = ROUTE_EDGE, .unmetered = true,
     .handle = refuse},
    {.method = NULL},
};
