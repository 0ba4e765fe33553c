/*
 * orders - the commands as a node orders them for the HTTP API and for followed branches.
 *
 * The node has checked which fields each action has (node/platform/apps/deploys/request.c). Each
 * function prints its result as JSON, borrows from the order until the process ends, and returns
 * the exit code.
 */
#ifndef FLY_CLIENT_COMMAND_APPS_ORDERS_H
#define FLY_CLIENT_COMMAND_APPS_ORDERS_H

#include "proto/worker/order.h"

typedef int order_main(const Fly__V1__StartDeployRequest *order);

/* Chooses one of the functions below by the order's action. */
order_main order_run;

order_main add_order_main;
order_main deploy_order_main;
order_main outdated_order_main;
order_main restart_order_main;
order_main rollback_order_main;
order_main scale_order_main;
order_main set_order_main;
order_main trash_order_main;
order_main variables_order_main;
int follow_order_main(const Fly__Worker__Follow *order);
int failure_report_order_main(const Fly__Worker__FailureReport *order);

#endif
