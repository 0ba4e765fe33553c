/*
 * group - chooses the machines of a booking that names none, or several.
 *
 *   probe the next key ─ no VM ─▶ take the lock ─▶ plan ─▶ book each machine by its name
 *                                                   ▲            │ one was taken meanwhile
 *                                                   └────────────┘
 *
 * The bookings are one launch of several (together.h), which gives all or none. The plan only makes
 * it likely that this is all, so that a refusal spends no key and undoes nothing. Pure.
 */
#ifndef FLY_NODE_PLACEMENT_CORE_GROUP_H
#define FLY_NODE_PLACEMENT_CORE_GROUP_H

#include "proto/model/placement.h"

enum { GROUP_PLANS_MAX = 8, GROUP_LOCK_MS = 5000 };

/* --- the choice --- */

/* A machine that suits one part of the request. */
struct group_offer {
    char machine[FLY_NAME_SIZE];
    uint32_t part;
    uint64_t rank;   /* the lowest is the best */
    int64_t from_ms; /* 0: it is free for the period. Else it is free as long from then on */
    uint32_t cores;  /* these three: for the quota */
    uint64_t memory_bytes;
    struct devices devices;
    bool chosen;
    /* Private. */
    uint32_t twin;  /* the one offer of its machine that has … */
    uint32_t taker; /* … the chosen one */
};

struct group_wish {
    uint32_t part_count;
    uint32_t counts[FLY_PARTS_MAX];
    struct size_limit largest; /* of all its machines together */
};

struct group_choice {
    uint32_t found;
    bool is_complete;
    uint32_t lacking_part; /* the first that got too few */
    bool over_quota;       /* `largest` has ruled a free machine out */
};

/* qsort, which may allocate, and so comes from the caller. */
typedef void group_sort(void *all, size_t count, size_t size,
                        int (*compare)(const void *, const void *));

/* The VMs of all parts. */
uint32_t group_count(const struct group_wish *wish);
/* Sorts the offers by part, start and rank, and marks the chosen ones. Each machine serves one VM,
 * and no part takes a machine that another cannot do without. O(VMs * offers). */
struct group_choice group_choose(struct group_offer *offers, uint32_t count,
                                 const struct group_wish *wish, group_sort *sort);
/* After an incomplete choice: no earlier start can be complete. 0: no later one can. */
int64_t group_next_start(const struct group_offer *offers, uint32_t count,
                         const struct group_wish *wish);

/* --- when to plan --- */

/* All zero at first. `made` counts the keys that have their VM. */
struct group_course {
    uint32_t plans;
    uint32_t first; /* the last plan has machines for the VMs [first, end) */
    uint32_t end;
};

/* Otherwise, the launch of this VM only asks whether its key has one. */
bool group_has_machine(const struct group_course *c, uint32_t made);
/* That launch has got no VM. False: the request gives up. */
bool group_plans_again(const struct group_course *c, uint32_t made);
void group_planned(struct group_course *c, uint32_t made, const struct group_choice *choice,
                   bool partial);

/* --- the lock --- */

/* One node grants it, so that two requests do not each get half of the machines and both fail. It
 * is no condition for safety, and lapses unless its holder asks again. All zero at first. */
struct group_lock {
    uint64_t holder;
    int64_t until_ms;
};

bool group_lock_take(struct group_lock *t, uint64_t holder, int64_t now_ms);
void group_lock_end(struct group_lock *t, uint64_t holder);

#endif
