/*
 * rates - so many a second for each of many: addresses that show tokens, people who call.
 *
 * A token bucket in units of time (GCRA): one costs 1/per_s of a second, and at most `burst` are
 * saved up. Who was seen longest ago makes room for another, and begins anew when he comes back.
 * Times are anybody's clock; one that jumps back gives nothing and takes nothing. Pure.
 */
#ifndef FLY_NODE_AUTH_CORE_RATES_H
#define FLY_NODE_AUTH_CORE_RATES_H

#include <stdbool.h>
#include <stdint.h>

enum { RATES_SETS = 256, RATES_WAYS = 4 };

struct rate {
    int64_t saved_us;
    int64_t at_ms; /* INT64_MIN: it begins full */
};

struct rate_payer {
    uint64_t who; /* 0: empty */
    uint64_t used;
    struct rate rate;
};

/* Caller's memory; all zero is empty. */
struct rates {
    uint64_t turn;
    struct rate_payer payers[RATES_SETS][RATES_WAYS];
};

/* per_s: 1..1,000,000; burst: at least 1. False: nothing is left. */
bool rate_take(struct rate *rate, uint32_t per_s, uint32_t burst, int64_t now_ms);
/* The same for `who`, a number that stands for somebody and that nobody can aim at; not 0. */
bool rates_take(struct rates *rates, uint64_t who, uint32_t per_s, uint32_t burst, int64_t now_ms);

#endif
