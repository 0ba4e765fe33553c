/* webhook - a webhook's URL, and the request for one event. Pure. */
#ifndef FLY_NODE_MONITORING_CORE_WEBHOOK_H
#define FLY_NODE_MONITORING_CORE_WEBHOOK_H

#include "node/monitoring/core/alerts.h"

enum { WEBHOOK_URL_SIZE = 2048, WEBHOOK_SUMMARY_SIZE = ALERT_TEXT_SIZE + 16 };

struct webhook_event {
    const char *cluster;       /* its id */
    int64_t set_ms;            /* when the webhook was set */
    const struct alert *alert; /* its event number `sent + 1`; NULL: a test */
    int64_t test_ms;
};

/* Whether it is an http or https URL with a host, of printable ASCII characters. */
bool webhook_url_ok(const char *url);
/* The scheme, host and port, without credentials and path. "" for "". */
void webhook_origin(const char *url, char out[static WEBHOOK_URL_SIZE]);
/* "Resolved: host beta is unreachable" */
void webhook_summary(const struct webhook_event *event, char out[static WEBHOOK_SUMMARY_SIZE]);
/* The JSON to post. The caller frees it. */
char *webhook_body(const struct webhook_event *event);

#endif
