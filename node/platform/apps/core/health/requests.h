/*
 * requests - whether an app keeps failing its visitors' requests although it has healthy replicas,
 * from the counts that an edge takes of its proxy every 10 s. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_HEALTH_REQUESTS_H
#define FLY_NODE_APPS_CORE_HEALTH_REQUESTS_H

#include <stdbool.h>
#include <stdint.h>

enum {
    REQUESTS_BAD_SAMPLES = 6,  /* in each of which at least half of the requests have failed */
    REQUESTS_DOWN_SAMPLES = 3, /* without a pause, in which all requests have failed */
    REQUESTS_PAUSE_MS = 15000,
    REQUESTS_PROOF_MS = 30000,  /* a good sample this long after the last bad one ends a series */
    REQUESTS_QUIET_MS = 900000, /* so does this time without a bad sample */
};

struct request_sample {
    uint64_t requests;
    uint64_t errors;    /* with a status of 500 or more */
    uint64_t abandoned; /* the client gave up before the response */
    bool unserved;      /* the proxy has no replica, which is a problem of another kind */
    uint32_t release;
};

/* Of one app at one edge. All zero: no series of failures is in progress. */
struct request_log {
    uint64_t requests; /* in the series */
    uint64_t failed;
    int64_t last_bad_ms;
    uint32_t bad_samples;
    uint32_t down_samples; /* the latest ones */
    uint32_t release;
    bool confirmed; /* the series is a problem until it ends */
    bool last_was_good;
    bool suspended; /* a new release has yet to show whether it fails too */
};

/* `sample` has at least one request. */
void request_log_note(struct request_log *log, const struct request_sample *sample, int64_t now_ms);
/* `release` is the current one. A series counts against a new release once that has failed too. */
bool request_log_is_failing(const struct request_log *log, uint32_t release, int64_t now_ms);

#endif
