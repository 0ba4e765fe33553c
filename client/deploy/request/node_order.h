/* node_order - reads a node's order for a deploy or a plan into a request. */
#ifndef FLY_CLIENT_DEPLOY_REQUEST_NODE_ORDER_H
#define FLY_CLIENT_DEPLOY_REQUEST_NODE_ORDER_H

#include "client/deploy/request/request.h"
#include "fly/v1/deploys.pb-c.h"

/* `request` borrows from `order`. Calls command_usage for a setting that only a user's own flyrpc
 * takes. */
void deploy_order_read(const Fly__V1__StartDeployRequest *order, struct deploy_request *request);

#endif
