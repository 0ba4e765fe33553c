#include "node/platform/standby/core/lapse.h"

#include <string.h>

enum {
    READ_MS = 2500,   /* longer than the pause between two renewals */
    OUTAGE_MS = 5000, /* shorter than any outage that ends a lease */
    STALL_MS = 2500,
    RECOVERY_MS = 5000, /* a primary may notice the return of a quorum later than its standby */
};

static bool has_lapsed(const struct lapses *lapses, int64_t now_ms)
{
    return lapses->lease_end_ms != 0 && now_ms >= lapses->lease_end_ms;
}

void lapses_grant(struct lapses *lapses, int64_t until_ms, int64_t now_ms)
{
    if (until_ms <= now_ms) {
        return;
    }
    if (has_lapsed(lapses, now_ms)) {
        memmove(lapses->earlier_ms + 1, lapses->earlier_ms,
                sizeof lapses->earlier_ms - sizeof lapses->earlier_ms[0]);
        lapses->earlier_ms[0] = lapses->lease_end_ms;
    }
    lapses->lease_end_ms = until_ms;
}

void lapses_observe(struct lapses *lapses, bool renews, int64_t lease_ms, int64_t now_ms)
{
    lapses->lapsed = has_lapsed(lapses, now_ms);
    lapses->count = 0;
    if (!renews) {
        lapses->unrenewed_ms = now_ms;
    }
    const int64_t until_ms =
        lapses->unrenewed_ms > lapses->lease_end_ms ? lapses->unrenewed_ms : lapses->lease_end_ms;
    for (int64_t at_ms = lapses->lease_end_ms;
         lapses->lapsed && at_ms <= until_ms && lapses->count < LAPSES_FOR_FAILOVER;
         at_ms += lease_ms) {
        lapses->ages_ms[lapses->count++] = now_ms - lapses->lease_end_ms;
    }
    for (size_t i = 0; i < LAPSES_FOR_FAILOVER && lapses->count < LAPSES_FOR_FAILOVER; i++) {
        if (lapses->earlier_ms[i] != 0 && now_ms - lapses->earlier_ms[i] < LAPSE_MEMORY_MS) {
            lapses->ages_ms[lapses->count++] = now_ms - lapses->earlier_ms[i];
        }
    }
}

bool lapses_may_forfeit(const struct lapses *lapses)
{
    return lapses->lapsed && lapses->count >= LAPSES_FOR_MOVE;
}

void quorum_watch_observe(struct quorum_watch *watch, int64_t lease_ms, int64_t now_ms)
{
    const int64_t outage_ms = lease_ms / 3 > OUTAGE_MS ? lease_ms / 3 : OUTAGE_MS;
    const int64_t stall_ms = lease_ms / 5 > STALL_MS ? lease_ms / 5 : STALL_MS;

    if (now_ms - watch->proof_ms > outage_ms || now_ms - watch->observed_ms > stall_ms) {
        watch->since_ms = now_ms;
    }
    watch->observed_ms = now_ms;
}

bool quorum_watch_needs_read(const struct quorum_watch *watch, int64_t now_ms)
{
    return now_ms - watch->proof_ms >= READ_MS;
}

enum lapse_verdict lapse_judge(const Fly__V1__StandbyReport *primary,
                               const Fly__V1__StandbyReport *standby)
{
    size_t count = 0;

    for (size_t i = 0; i < primary->n_lapse_ages_ms && standby->quorum_ms > RECOVERY_MS; i++) {
        if (primary->lapse_ages_ms[i] < standby->quorum_ms - RECOVERY_MS) {
            count++;
        }
    }
    if (count < LAPSES_FOR_MOVE) {
        return LAPSE_STAYS;
    }
    if (!primary->lapsed) {
        return LAPSE_MOVES;
    }
    /* Once the record says that the standby is behind, only a user could promote it. */
    const bool is_last_chance = primary->excess_lag_ms != 0;
    return count >= LAPSES_FOR_FAILOVER || is_last_chance ? LAPSE_FORFEITS : LAPSE_STAYS;
}
