/*
 * usage - the history of each app's metrics. Every 10 s, a node samples the replicas on its host
 * and the traffic through its proxy and ports. The loop's thread.
 */
#ifndef FLY_NODE_MONITORING_USAGE_USAGE_H
#define FLY_NODE_MONITORING_USAGE_USAGE_H

#include <stdio.h>

struct front;

/* This node's part of each series, in the Prometheus text format. */
void usage_export(const struct front *f, FILE *out);

#endif
