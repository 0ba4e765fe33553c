/*
 * order - reads the job that a node has started flyrpc for (proto/worker/order.h).
 */
#ifndef FLY_CLIENT_WORKER_ORDER_H
#define FLY_CLIENT_WORKER_ORDER_H

#include "proto/worker/order.h"

/* NULL: `option` is not the one that a node passes. Exits if the order is missing, or asks for
 * something that this version does not know. The caller frees the result. */
Fly__Worker__Order *worker_order_read(const char *option);

#endif
