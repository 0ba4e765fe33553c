/*
 * profile - how much of a machine, or of a user's quota, is in use at each coming time. Private to
 * this directory.
 *
 * A profile is a list of steps by time, and is named by the index of its first step.
 */
#ifndef FLY_NODE_LINE_CORE_PROFILE_H
#define FLY_NODE_LINE_CORE_PROFILE_H

#include "node/line/core/demand.h"

/* The devices follow, in the order in which the machine or the quota has their kinds. */
enum amount_kind {
    AMOUNT_BOOKINGS,
    AMOUNT_VMS, /* these two: of a machine, only its shares, and only if it is cleaned */
    AMOUNT_CLEANINGS,
    AMOUNT_MILLICORES,
    AMOUNT_MEMORY,
    AMOUNT_DEVICES,
};
enum { AMOUNT_KINDS = AMOUNT_DEVICES + FLY_DEVICE_KINDS_MAX };

struct amount {
    uint64_t of[AMOUNT_KINDS];
};

struct profile_step {
    int64_t from_ms;
    uint32_t next; /* 0: the step lasts for ever */
    struct amount used;
};

struct profiles {
    struct profile_step *steps;
    uint32_t count;
    uint32_t max;
    uint64_t effort; /* steps that were visited */
};

/* The period of a request, whenever it starts. */
struct profile_stay {
    int64_t length_ms;   /* LINE_NEVER: it has no end */
    int64_t unbooked_ms; /* for so long, no booking may begin */
    int64_t until_ms;    /* not 0: it ends then, instead of both */
};

typedef bool profile_fits(const void *user, const struct amount *used);

static inline int64_t profile_after(int64_t start_ms, int64_t length_ms)
{
    return length_ms == LINE_NEVER ? LINE_NEVER : start_ms + length_ms;
}

static inline int64_t profile_end_ms(const struct profile_stay *stay, int64_t start_ms)
{
    return stay->until_ms != 0 ? stay->until_ms : profile_after(start_ms, stay->length_ms);
}

void profile_clear(struct profiles *all, uint32_t profile);
/* If the steps run out, the amount counts for longer, which is safe. */
void profile_add(struct profiles *all, uint32_t profile, int64_t from_ms, int64_t until_ms,
                 const struct amount *amount);
/* The most of each kind within the period. */
struct amount profile_peak(struct profiles *all, uint32_t profile, int64_t from_ms,
                           int64_t until_ms);
/* The first start from `from_ms` on with room for the whole stay; LINE_NEVER: there is none. */
int64_t profile_first_gap(struct profiles *all, uint32_t profile, int64_t from_ms,
                          const struct profile_stay *stay, profile_fits *fits, const void *user);
/* The time of the first change after `after_ms`, or LINE_NEVER. */
int64_t profile_next_change(struct profiles *all, uint32_t profile, int64_t after_ms);

#endif
