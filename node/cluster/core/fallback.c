#include "node/cluster/core/fallback.h"

enum { LOST_DATAGRAMS = 3, LOST_MS = 2000 }; /* fewer losses, or a shorter series, may be chance */

void fallback_note_copy(struct fallback *f, enum fallback_direction direction, bool duplicate,
                        int64_t now_ms)
{
    struct fallback_losses *losses = &f->losses[direction];

    if (duplicate) {
        losses->count = 0;
        return;
    }
    if (losses->count == 0) {
        losses->first_ms = now_ms;
    }
    if (losses->count < LOST_DATAGRAMS) {
        losses->count++;
    }
    losses->last_ms = now_ms;
    f->lingers_until_ms = now_ms + FALLBACK_LINGER_MS;
}

void fallback_begin_test(struct fallback *f, int64_t now_ms)
{
    f->lingers_until_ms = now_ms + FALLBACK_LINGER_MS;
}

void fallback_note_request(struct fallback *f, int64_t now_ms)
{
    f->requested_until_ms = now_ms + FALLBACK_FRESH_MS;
}

void fallback_note_call(struct fallback *f, bool answered, int64_t now_ms)
{
    f->answers_until_ms = answered ? now_ms + FALLBACK_FRESH_MS : 0;
}

/* In a large cluster, minutes may pass between two datagrams for one member. */
bool fallback_is_needed(const struct fallback *f, bool alive, int64_t now_ms)
{
    return !alive || now_ms < f->lingers_until_ms || f->losses[FALLBACK_TO].count > 0 ||
           f->losses[FALLBACK_FROM].count > 0;
}

bool fallback_sends_copies(const struct fallback *f, bool alive, int64_t now_ms)
{
    return fallback_is_needed(f, alive, now_ms) || now_ms < f->requested_until_ms;
}

bool fallback_answers(const struct fallback *f, int64_t now_ms)
{
    return now_ms < f->answers_until_ms;
}

bool fallback_udp_is_lost(const struct fallback *f, enum fallback_direction direction,
                          int64_t now_ms)
{
    const struct fallback_losses *losses = &f->losses[direction];

    return fallback_answers(f, now_ms) && losses->count >= LOST_DATAGRAMS &&
           losses->last_ms - losses->first_ms >= LOST_MS;
}
