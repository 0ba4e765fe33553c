/*
 * order - how a node gives `flyrpc` a job. Pure.
 *
 * The process starts as in proto/model/edge_worker.h, but its only argument is WORKER_ORDER_OPTION,
 * and the file of arguments holds a packed fly.worker.Order. It prints its progress on stderr, and
 * one JSON value, its result or error, on stdout.
 */
#ifndef FLY_WORKER_ORDER_H
#define FLY_WORKER_ORDER_H

#include "proto/model/edge_worker.h"
#include "worker/order.pb-c.h"

#define WORKER_ORDER_OPTION "--node-worker"

#endif
