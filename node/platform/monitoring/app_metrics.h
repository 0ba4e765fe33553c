/* app_metrics - desired and healthy replicas of each app, in the Prometheus text format. */
#ifndef FLY_NODE_MONITORING_APP_METRICS_H
#define FLY_NODE_MONITORING_APP_METRICS_H

#include <stdio.h>

struct front;

/* Writes nothing unless this node is the coordinator, so that the cluster reports each app once. */
void app_metrics_write(const struct front *f, FILE *out);

#endif
