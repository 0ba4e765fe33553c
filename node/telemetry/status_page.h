/*
 * status_page - HTTP for what watches a node: /livez, /readyz and /metrics, on a port of its own.
 *
 * A thread of its own answers, so a loop that hangs is seen. One request a connection; at most
 * STATUS_PAGE_CONNECTIONS at a time, each for STATUS_PAGE_MS. Nothing secret is told. Shell.
 */
#ifndef FLY_NODE_TELEMETRY_STATUS_PAGE_H
#define FLY_NODE_TELEMETRY_STATUS_PAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/status.h"
#include "proto/rpc/server.h"

enum {
    STATUS_PAGE_CONNECTIONS = 16,
    STATUS_PAGE_MS = 3000,
    STATUS_PAGE_STILL_MS = 10000, /* a loop that did not turn for so long does not live */
};

struct status_page;

/* `address`: "127.0.0.1:7407". UNAVAILABLE: it is taken, and similar. `server`: whose counters are
 * told; it outlives the page. */
enum fly_status status_page_create(struct status_page **out, const char *address,
                                   struct rpc_server *server, struct fly_error *error);
void status_page_destroy(struct status_page *page);
/* What the loop says of itself, now and then: lines of Prometheus' text format. The page frees
 * them. */
void status_page_tell(struct status_page *page, bool ready, char *figures, size_t size);

#endif
