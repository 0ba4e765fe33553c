/* methods - the RPC methods of queues and cron schedules. */
#include "fly/v1/work.rpc.h"
#include "node/front/core/front_parts.h"
#include "node/front/queue/front_work.h"

static void work(struct front *f, const struct front_request *in)
{
    (void)front_work_call(f->work, in->call, in->now);
}

const struct front_method queue_methods[] = {
    {&rpc_work_change, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .handle = work},
    {&rpc_work_read, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = work},
    {&rpc_work_at, .roles = NODE_ROLE_EDGE, .handle = work},
    {&rpc_work_cron, .roles = NODE_ROLE_PEER, .handle = work},
    {&rpc_work_keep, .roles = NODE_ROLE_PEER, .handle = work},
    {.method = NULL},
};
