/*
 * allowance - limits how often a user's changes make the cluster order a certificate, because all
 * users share the cluster's quota at the authority. Pure.
 *
 * The coordinator counts in memory, so a new coordinator gives each user a whole allowance.
 */
#ifndef FLY_NODE_DOMAINS_CORE_ALLOWANCE_H
#define FLY_NODE_DOMAINS_CORE_ALLOWANCE_H

#include "node/platform/domains/core/record.h"

enum {
    /* At most 140 orders in three hours, for which Let's Encrypt allows an account 300. */
    ALLOWANCE_BURST = 50,
    ALLOWANCE_INTERVAL_MS = 2 * 60 * 1000,
    ALLOWANCE_USERS_MAX = 256, /* a further user replaces the one who has used least */
    ALLOWANCE_USER_SIZE = 128,
};

/* Zero is empty. */
struct allowances {
    struct allowance {
        char user[ALLOWANCE_USER_SIZE];
        int64_t whole_ms; /* when the user has the whole allowance again */
    } users[ALLOWANCE_USERS_MAX];
};

/* Whether the version `next` asks for an order. `previous` may be NULL. */
bool allowance_is_needed(const Fly__V1__DomainRecord *previous, const Fly__V1__DomainRecord *next);
/* Counts one order and returns 0, or returns how long the user must wait. The clock is monotonic.
 */
int64_t allowance_take(struct allowances *all, const char *user, int64_t now_ms);

#endif
