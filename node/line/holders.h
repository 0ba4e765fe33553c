/* holders - tells a waiter who has the machines that it waits for. */
#ifndef FLY_NODE_LINE_HOLDERS_H
#define FLY_NODE_LINE_HOLDERS_H

#include "fly/v1/line.pb-c.h"
#include "node/server/handler.h"

/* Asks the owners of the reply's machines for their VMs, and answers the call with both. Takes over
 * the reply, which must be unpacked. */
void holders_reply(struct front *f, struct rpc_call *call, Fly__V1__WaitReply *reply);

#endif
