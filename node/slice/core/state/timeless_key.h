/*
 * timeless_key - a minted key that no wall clock makes too old or too young. Pure.
 *
 * In place of a time, it has an attempt's number beyond SLICE_TIME_MAX. It keeps the home slice of
 * a minted key, which a hashed key lacks. A slice accepts it again after forgetting it, so only
 * nodes use it, for the successor of a replica, and only when all members read it.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_TIMELESS_KEY_H
#define FLY_NODE_SLICE_CORE_STATE_TIMELESS_KEY_H

#include "proto/model/key.h"

#define TIMELESS_FIRST_S UINT32_C(0xffff0000)

static inline bool key_is_timeless(const struct fly_key *key)
{
    return key_mint_s(key) >= TIMELESS_FIRST_S;
}

/* The mint time of the timeless key that follows a key with `mint_s`; 0: there was no key. */
static inline uint32_t timeless_next_s(uint32_t mint_s)
{
    if (mint_s < TIMELESS_FIRST_S) {
        return TIMELESS_FIRST_S;
    }
    return mint_s < UINT32_MAX ? mint_s + 1 : mint_s;
}

#endif
