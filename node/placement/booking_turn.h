/* booking_turn - the turn of core/group.h, which the owner of the first reachable slice grants. */
#ifndef FLY_NODE_PLACEMENT_BOOKING_TURN_H
#define FLY_NODE_PLACEMENT_BOOKING_TURN_H

#include "node/server/forward.h"
#include "node/server/handler.h"

/* Embed it, with a `holder` that all tries of one request share. */
struct booking_turn {
    uint64_t holder;
    uint32_t slice;   /* whose owner was asked last; 0: none */
    int64_t asked_ms; /* boot */
    struct fanout fan;
    bool granted;
    void (*done)(struct booking_turn *turn);
};

/* Runs `done` once, possibly before it returns. Without an answer, the turn counts as granted. */
void booking_turn_ask(struct front *f, struct booking_turn *turn, int64_t timeout_ms,
                      void (*done)(struct booking_turn *turn));
/* Keeps a granted turn from lapsing. Neither of these two waits for an answer. */
void booking_turn_keep(struct front *f, struct booking_turn *turn);
void booking_turn_end(struct front *f, struct booking_turn *turn);

/* Slice.BookingTurn */
front_handler front_slice_booking_turn;

#endif
