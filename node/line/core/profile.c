#include "node/line/core/profile.h"

#include <string.h>

static struct profile_step *next_of(struct profiles *all, const struct profile_step *s)
{
    all->effort++;
    return s->next != 0 ? &all->steps[s->next] : NULL;
}

static int64_t end_of(const struct profiles *all, const struct profile_step *s)
{
    return s->next != 0 ? all->steps[s->next].from_ms : LINE_NEVER;
}

void profile_clear(struct profiles *all, uint32_t profile)
{
    all->steps[profile] = (struct profile_step){.from_ms = 0};
}

static void split(struct profiles *all, struct profile_step *s, int64_t at_ms)
{
    if (s->from_ms < at_ms && at_ms < end_of(all, s) && all->count < all->max) {
        all->steps[all->count] = (struct profile_step){at_ms, s->next, s->used};
        s->next = all->count++;
    }
}

void profile_add(struct profiles *all, uint32_t profile, int64_t from_ms, int64_t until_ms,
                 const struct amount *amount)
{
    struct profile_step *last = NULL;

    for (struct profile_step *s = &all->steps[profile]; s != NULL && s->from_ms < until_ms;
         s = next_of(all, s)) {
        split(all, s, from_ms);
        if (end_of(all, s) > from_ms) {
            split(all, s, until_ms);
            for (size_t k = 0; k < AMOUNT_KINDS; k++) {
                s->used.of[k] += amount->of[k];
            }
        }
        /* A queue for a whole machine thus stays one step, however long it is. */
        if (last != NULL && memcmp(&last->used, &s->used, sizeof s->used) == 0) {
            last->next = s->next;
        } else {
            last = s;
        }
    }
}

struct amount profile_peak(struct profiles *all, uint32_t profile, int64_t from_ms,
                           int64_t until_ms)
{
    struct amount peak = {{0}};

    for (const struct profile_step *s = &all->steps[profile]; s != NULL && s->from_ms < until_ms;
         s = next_of(all, s)) {
        for (size_t k = 0; k < AMOUNT_KINDS && end_of(all, s) > from_ms; k++) {
            peak.of[k] = s->used.of[k] > peak.of[k] ? s->used.of[k] : peak.of[k];
        }
    }
    return peak;
}

int64_t profile_first_gap(struct profiles *all, uint32_t profile, int64_t from_ms,
                          const struct profile_stay *stay, profile_fits *fits, const void *user)
{
    int64_t start_ms = from_ms;

    for (const struct profile_step *s = &all->steps[profile];
         s != NULL && s->from_ms < profile_end_ms(stay, start_ms); s = next_of(all, s)) {
        const bool is_booked =
            s->used.of[AMOUNT_BOOKINGS] > 0 &&
            (stay->until_ms != 0 || s->from_ms < profile_after(start_ms, stay->unbooked_ms));
        if (end_of(all, s) > start_ms && (is_booked || !fits(user, &s->used))) {
            start_ms = end_of(all, s);
        }
    }
    return start_ms;
}

int64_t profile_next_change(struct profiles *all, uint32_t profile, int64_t after_ms)
{
    const struct profile_step *s = &all->steps[profile];

    while (s != NULL && s->from_ms <= after_ms) {
        s = next_of(all, s);
    }
    return s != NULL ? s->from_ms : LINE_NEVER;
}
