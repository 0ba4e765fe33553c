/* min_uptime_limits - the values of AppRollout.min_uptime_ms. */
#ifndef FLY_PROTO_MODEL_MIN_UPTIME_LIMITS_H
#define FLY_PROTO_MODEL_MIN_UPTIME_LIMITS_H

enum {
    MIN_UPTIME_SHORTEST_MS = 1000,
    MIN_UPTIME_DEFAULT_MS = 5000,
    MIN_UPTIME_LONGEST_MS = 3600000,
};

#endif
