/* webhook_body - the JSON that a webhook receives for one event. */
#ifndef FLY_NODE_MONITORING_ALERTS_WEBHOOK_BODY_H
#define FLY_NODE_MONITORING_ALERTS_WEBHOOK_BODY_H

#include "node/platform/monitoring/core/webhook.h"

/* The caller frees the result. */
char *webhook_body(const struct webhook_event *event);

#endif
