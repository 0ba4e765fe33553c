/*
 * arguments - the command that carries out a node's order for an app.
 */
#ifndef FLY_CLIENT_WORKER_ARGUMENTS_H
#define FLY_CLIENT_WORKER_ARGUMENTS_H

#include "proto/worker/order.h"

struct deploy_arguments {
    char text[EDGE_WORKER_ARGUMENT_BYTES_MAX]; /* each argument ends with a NUL */
    size_t size;
    char *list[EDGE_WORKER_ARGUMENTS_MAX + 2]; /* as main gets it */
    int count;
};

/* For a change of an app, a followed branch or a command line; a deploy needs no arguments
 * (client/deploy/request/node_order.h). Exits if the order exceeds a limit, or if the command would
 * take one of its values for an option. */
void deploy_arguments_of(const Fly__Worker__Order *order, char *program,
                         struct deploy_arguments *a);

#endif
