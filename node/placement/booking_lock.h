/* booking_lock - the lock of core/group.h, which the owner of the first reachable slice grants. */
#ifndef FLY_NODE_PLACEMENT_BOOKING_LOCK_H
#define FLY_NODE_PLACEMENT_BOOKING_LOCK_H

#include "node/server/forward.h"
#include "node/server/handler.h"

/* Embed it, with a `holder` that all tries of one request share. */
struct booking_lock {
    uint64_t holder;
    uint32_t slice;   /* whose owner was asked last; 0: none */
    int64_t asked_ms; /* boot */
    struct fanout fan;
    bool granted;
    void (*done)(struct booking_lock *lock);
};

/* Runs `done` once, possibly before it returns. Without an answer, the lock counts as granted. */
void booking_lock_ask(struct front *f, struct booking_lock *lock, int64_t timeout_ms,
                      void (*done)(struct booking_lock *lock));
/* Keeps a granted lock from lapsing. Neither of these two waits for an answer. */
void booking_lock_keep(struct front *f, struct booking_lock *lock);
void booking_lock_end(struct front *f, struct booking_lock *lock);

/* Slice.BookingLock */
front_handler front_slice_booking_lock;

#endif
