#include "node/platform/standby/core/idle.h"

/* Any other round must reach the standby's state file, which promotions rely on. */
static bool has_same_heading(const Fly__V1__StandbyRound *a, const Fly__V1__StandbyRound *b)
{
    return a->epoch == b->epoch && a->primary == b->primary && a->origin == b->origin &&
           a->pairing == b->pairing && a->roster == b->roster && !a->last && !b->last;
}

bool idle_may_confirm(const Fly__V1__StandbyRound *last, const Fly__V1__StandbyRound *next)
{
    return last != NULL && last->cursor != NULL && last->cursor->volume == last->n_sizes &&
           has_same_heading(last, next);
}

bool idle_accepts(const Fly__V1__StandbyCopy *copy, const Fly__V1__StandbyRound *confirmed)
{
    return copy_is_complete(copy) && !copy->applying && copy->round->id == confirmed->id &&
           has_same_heading(copy->round, confirmed);
}

bool idle_should_store(int64_t stored_ms, int64_t confirmed_ms)
{
    return stored_ms / IDLE_STORE_MS != confirmed_ms / IDLE_STORE_MS;
}
