/*
 * room - whether the VMs of a place fit, now or under an assumption. Private to this directory.
 *
 * Parts may want the same machines, so their VMs are matched with machines by augmenting paths.
 * That is exact for whole machines. For shares it may miss a packing that needs several moves at
 * once.
 */
#ifndef FLY_NODE_LINE_CORE_ROOM_H
#define FLY_NODE_LINE_CORE_ROOM_H

#include "node/line/core/line.h"

struct outlook {
    const uint64_t *except; /* a set of machines that do not count; may be NULL */
    /* Changes the copy of a machine. NULL: the machines are as they are now. */
    void (*foresee)(const void *user, size_t index, struct line_machine *m);
    const void *user;
    int64_t wall_ms; /* when the VMs would start */
};

/* `user` is that of the outlook. */
typedef void room_taker(const void *user, size_t machine, const struct line_demand *part,
                        uint64_t count);

/* 0: all VMs fit. Otherwise the number of a part that lacks room, counted from 1. */
uint32_t room_lacks(const struct line_view *view, const struct line_place *p,
                    const struct outlook *outlook);
/* The best machines with room for a VM of this part, in order. Returns how many there are. */
uint32_t room_choose(const struct line_view *view, const struct line_place *p, uint32_t part,
                     const struct outlook *outlook, uint32_t out[static REGION_LIST_MAX]);
/* Tells where the VMs that the place needs would go. They must fit. */
void room_fill(const struct line_view *view, const struct line_place *p,
               const struct outlook *outlook, room_taker *take);
/* For several parts that fit now. It uses SET_NARROWED, which may also be the outlook's. */
void room_assign(const struct line_view *view, const struct line_place *p,
                 const struct outlook *outlook, struct line_assignment *out);
/* If the place wants many machines, and fits now on the best few of them, this excepts all others
 * in SET_NARROWED. Otherwise it returns the outlook as it is. */
struct outlook room_narrow(const struct line_view *view, const struct line_place *p,
                           struct outlook outlook);

#endif
