#include "node/platform/apps/core/outage.h"

#include "node/platform/apps/core/view.h"

void outage_observe(struct outage *o, size_t serving, size_t hosts, int64_t now_ms)
{
    const int64_t lasted_ms = o->since_ms != 0 ? now_ms - o->since_ms : 0;

    /* A host that comes and goes must not prolong the wait. */
    if (serving > o->serving && lasted_ms >= OUTAGE_MIN_MS && !outage_is_ending(o, now_ms)) {
        o->grace_end_ms = now_ms + (lasted_ms < APP_HEAL_MS ? lasted_ms : APP_HEAL_MS);
    }
    o->serving = serving;
    if (2 * serving >= hosts) {
        o->since_ms = 0;
    } else if (o->since_ms == 0) {
        o->since_ms = now_ms;
    }
}

bool outage_is_ending(const struct outage *o, int64_t now_ms)
{
    return now_ms < o->grace_end_ms;
}
