/* webhook - a webhook's URL, and the summary of one event. Pure. */
#ifndef FLY_NODE_MONITORING_CORE_WEBHOOK_H
#define FLY_NODE_MONITORING_CORE_WEBHOOK_H

#include "node/platform/monitoring/core/alerts.h"
#include "proto/base/timeline.h"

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
/* Whether something that happened at `time_ms` gets a notice from a webhook that was set at
 * `set_ms`. Where a wrong clock has hidden the order of the two, it does. */
bool webhook_is_news(const struct timeline *timeline, int64_t time_ms, int64_t set_ms);
/* Whether the event ends its alert, by a recovery or by an expiry. */
bool webhook_is_end(const struct webhook_event *event);
/* Whether the event ends its alert because the problem is gone. The warning about a token also ends
 * when the token expires, which is no recovery. */
bool webhook_is_recovery(const struct webhook_event *event);
/* "Resolved: host beta is unreachable" */
void webhook_summary(const struct webhook_event *event, char out[static WEBHOOK_SUMMARY_SIZE]);

#endif
