#include "node/auth/core/rates.h"

bool rate_take(struct rate *rate, uint32_t per_s, uint32_t burst, int64_t now_ms)
{
    const int64_t cost_us = 1000000 / per_s;
    const int64_t full_us = cost_us * burst;

    if (rate->at_ms == INT64_MIN || now_ms - rate->at_ms > full_us / 1000 + 1) {
        rate->saved_us = full_us;
    } else if (now_ms > rate->at_ms) {
        rate->saved_us += (now_ms - rate->at_ms) * 1000;
        rate->saved_us = rate->saved_us < full_us ? rate->saved_us : full_us;
    }
    rate->at_ms = now_ms;
    if (rate->saved_us < cost_us) {
        return false;
    }
    rate->saved_us -= cost_us;
    return true;
}

static struct rate *rate_of(struct rates *rates, uint64_t who)
{
    struct rate_payer *set = rates->payers[who % RATES_SETS];
    struct rate_payer *place = &set[0];

    for (uint32_t i = 0; i < RATES_WAYS; i++) {
        if (set[i].who == who) {
            set[i].used = ++rates->turn;
            return &set[i].rate;
        }
        place = set[i].used < place->used ? &set[i] : place;
    }
    *place = (struct rate_payer){.who = who, .used = ++rates->turn, .rate = {.at_ms = INT64_MIN}};
    return &place->rate;
}

bool rates_take(struct rates *rates, uint64_t who, uint32_t per_s, uint32_t burst, int64_t now_ms)
{
    return rate_take(rate_of(rates, who), per_s, burst, now_ms);
}
