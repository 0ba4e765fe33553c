/*
 * usage - the history of each app's metrics. Every 10 s, a node samples the replicas on its host
 * and the traffic through its proxy and ports. The loop's thread.
 */
#ifndef FLY_NODE_MONITORING_USAGE_USAGE_H
#define FLY_NODE_MONITORING_USAGE_USAGE_H

#include <stdio.h>

struct front;
struct request_log;

void usage_create(struct front *f);
/* Ends the sampling. */
void usage_close(struct front *f);
/* The front's timers must have been flushed. */
void usage_destroy(struct front *f);
/* What this node's proxy has seen of the app's requests. NULL: nothing. */
const struct request_log *usage_requests(const struct front *f, const char *name,
                                         const char *owner);
/* This node's part of each series, in the Prometheus text format. */
void usage_export(const struct front *f, FILE *out);

#endif
