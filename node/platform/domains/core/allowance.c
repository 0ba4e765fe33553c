#include "node/platform/domains/core/allowance.h"

#include <stdio.h>
#include <string.h>

bool allowance_is_needed(const Fly__V1__DomainRecord *previous, const Fly__V1__DomainRecord *next)
{
    return next->removed_ms == 0 && domain_uses_acme(next) &&
           (next->certificate == NULL || next->order_wanted || next->attempts > 0) &&
           (previous == NULL || previous->revision != next->revision);
}

static struct allowance *find(struct allowances *all, const char *user)
{
    struct allowance *least = &all->users[0];

    for (size_t i = 0; i < ALLOWANCE_USERS_MAX; i++) {
        struct allowance *a = &all->users[i];
        if (strncmp(a->user, user, sizeof a->user - 1) == 0) {
            return a;
        }
        least = a->whole_ms < least->whole_ms ? a : least;
    }
    (void)snprintf(least->user, sizeof least->user, "%s", user);
    least->whole_ms = 0;
    return least;
}

int64_t allowance_take(struct allowances *all, const char *user, int64_t now_ms)
{
    struct allowance *a = find(all, user);
    const int64_t whole_ms = (a->whole_ms > now_ms ? a->whole_ms : now_ms) + ALLOWANCE_INTERVAL_MS;
    const int64_t wait_ms = whole_ms - now_ms - (int64_t)ALLOWANCE_BURST * ALLOWANCE_INTERVAL_MS;

    if (wait_ms > 0) {
        return wait_ms;
    }
    a->whole_ms = whole_ms;
    return 0;
}
