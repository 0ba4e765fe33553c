/*
 * health_policy - decides from the results of health checks whether a program is healthy, and when
 * it must be restarted. Pure.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_HEALTH_POLICY_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_HEALTH_POLICY_H

#include <stdbool.h>
#include <stdint.h>

enum {
    HEALTH_RETRIES = 3,
    HEALTH_RESTART_AFTER_MS = 30000,
    HEALTH_RESTART_STATEFUL_MS = 300000,
    HEALTH_DOUBLINGS_MAX = 5,  /* each restart in a row doubles the time until the next one */
    HEALTH_STABLE_MS = 600000, /* a pass so long after the start ends that series */
};

enum health_result {
    HEALTH_PASSED,
    HEALTH_FAILED,
    HEALTH_BUSY, /* failed in a way that load explains: by default no reason for a restart */
};

/* 0 selects the default. */
struct health_policy {
    int retries;
    int start_period_ms;
    int restart_after_ms;
    bool no_restart;
    bool stateful; /* the program has a volume */
};

/* Initially all zero. */
struct health_record {
    bool healthy;
    bool passed;      /* at least once since the start */
    int64_t failures; /* consecutive */
    int64_t started_ms;
    int64_t failing_ms; /* the first failure that counts toward a restart; -1: none */
    unsigned doublings;
};

/* The program has started, or restarted. */
void health_policy_start(struct health_record *record, int64_t now_ms);
/* Records a result. True: the program must be restarted. */
bool health_policy_apply(const struct health_policy *policy, struct health_record *record,
                         enum health_result result, int64_t now_ms);

#endif
