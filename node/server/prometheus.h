/* prometheus - users' text in the Prometheus text format. */
#ifndef FLY_NODE_SERVER_PROMETHEUS_H
#define FLY_NODE_SERVER_PROMETHEUS_H

#include <stdio.h>

/* Writes `before`, and then ="value" with escapes. */
void prometheus_put_label(FILE *out, const char *before, const char *value);

#endif
