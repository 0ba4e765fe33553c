/* methods - the RPC methods that launch VMs. */
#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/placement/booking_lock.h"
#include "node/placement/launch.h"

const struct front_method launch_methods[] = {
    {&rpc_edge_candidates, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE,
     .handle = front_candidates},
    {&rpc_edge_launch, .scope = TOKEN_SCOPE_LAUNCH, .route = ROUTE_EDGE, .handle = front_launch},
    {&rpc_edge_launch_many, .scope = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = front_launch_many},
    {&rpc_edge_cancel, .scope = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = front_cancel_key},
    {&rpc_slice_booking_lock, .roles = NODE_ROLE_EDGE, .handle = front_slice_booking_lock},
    {.method = NULL},
};
