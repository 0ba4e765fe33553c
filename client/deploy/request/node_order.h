/* node_order - reads a node's order into a request. */
#ifndef FLY_CLIENT_DEPLOY_REQUEST_NODE_ORDER_H
#define FLY_CLIENT_DEPLOY_REQUEST_NODE_ORDER_H

#include "client/deploy/request/request.h"
#include "fly/v1/deploys.pb-c.h"

/* `request` borrows from `order`. Calls command_usage for a setting that only a user's own flyrpc
 * takes. */
void deploy_order_read(const Fly__V1__StartDeployRequest *order, struct deploy_request *request);
/* The same for a CONFIGURE, without its schedules and its process. */
void deploy_order_read_change(const Fly__V1__StartDeployRequest *order,
                              struct deploy_request *request);
/* Only the regions, the cores and the memory. */
void deploy_order_read_size(const Fly__V1__StartDeployRequest *order,
                            struct deploy_request *request);

#endif
