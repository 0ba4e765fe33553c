/*
 * traffic - the requests of each name, from HAProxy's statistics.
 *
 * HAProxy reports a mean response time over its last 1,024 requests. Each reading therefore clears
 * the counters, so that the mean belongs to one interval. A request that ends between reading and
 * clearing is not counted.
 */
#ifndef FLY_NODE_NET_PROXY_TRAFFIC_H
#define FLY_NODE_NET_PROXY_TRAFFIC_H

#include <pthread.h>
#include <stddef.h>

#include "proto/model/placement.h"

struct plan;

struct traffic {
    char name[FLY_NAME_SIZE];
    char subject[FLY_SUBJECT_SIZE];
    uint64_t requests;
    uint64_t errors;
    uint64_t abandoned; /* by the client, before the response */
    uint64_t latency_sum_ms;
    uint64_t latency_max_ms;
    bool unserved; /* the name has no replica that takes requests */
};

typedef void traffic_fn(void *user, const struct traffic *traffic);

/* Passes readings from the proxy's thread to the loop. */
struct traffic_log {
    pthread_mutex_t mutex;
    struct traffic *items;
    size_t count;
};

void traffic_log_init(struct traffic_log *log);
void traffic_log_fini(struct traffic_log *log);
void traffic_log_add(struct traffic_log *log, const struct traffic *traffic);
/* Reports the readings since the last call. */
void traffic_log_take(struct traffic_log *log, traffic_fn *each, void *user);

/* The commands that read and clear the counters, as a line that the caller frees. */
char *traffic_commands(const struct plan *plan);
/* Reads one line of the answer. True: `out` has the requests of a name. The connections that a
 * frontend refused are added to *refused. */
bool traffic_parse(const struct plan *plan, const char *line, struct traffic *out,
                   uint64_t *refused);

#endif
