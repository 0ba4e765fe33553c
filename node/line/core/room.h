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
    line_stays *stays;      /* NULL: the machines are as they are now */
    const void *user;
    bool with_closed; /* with `stays` */
};

/* 0: all VMs fit. Otherwise the number of a part that lacks room, counted from 1. */
uint32_t room_lacks(const struct line_view *view, const struct line_place *p,
                    const struct outlook *outlook);
/* The best machines with room for a VM of this part, in order. Returns how many there are. */
uint32_t room_choose(const struct line_view *view, const struct line_place *p,
                     const struct line_demand *part, const uint64_t *except,
                     uint32_t out[static REGION_LIST_MAX]);
/* For several parts that fit now. It uses SET_BARRED, which may also be `except`. */
void room_plan(const struct line_view *view, const struct line_place *p, const uint64_t *except,
               struct line_plan *out);

#endif
