#include "node/cluster/core/mandate.h"

void mandate_count(struct mandate_census *census, const struct mandate_peer *peer)
{
    if (peer->alive) {
        census->heard++;
    } else if (peer->answers || (peer->suspected && peer->state_age_ms < MANDATE_DOUBT_MS)) {
        census->unheard++;
    } else {
        return;
    }
    if (census->lowest_slice == 0 || peer->slice < census->lowest_slice) {
        census->lowest_slice = peer->slice;
        census->hears_lowest = peer->alive;
    }
}

bool mandate_is_minority(const struct mandate_census *census)
{
    if (census->heard == census->unheard) {
        return census->unheard > 0 && !census->hears_lowest;
    }
    return census->heard < census->unheard;
}

static bool has_voted(uint32_t slice, const struct mandate_vote *votes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (votes[i].slice == slice) {
            return true;
        }
    }
    return false;
}

bool mandate_has_rival(uint32_t self, const struct mandate_vote *votes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const uint32_t named = votes[i].coordinator;
        if (named != 0 && named != self && !has_voted(named, votes, count)) {
            return true;
        }
    }
    return false;
}

bool mandate_has_departed(bool listed, bool misses_members)
{
    return !listed && !misses_members;
}
