/*
 * owner_booking - tells an owner which cordons keep a booking from starting.
 *
 * A booking starts on a cordoned machine. A fence (node/inventory/fences.h) is a cordon too, but
 * somebody may still work behind it, and only the ledger knows the difference.
 */
#ifndef FLY_NODE_SLICE_CORE_LEADER_OWNER_BOOKING_H
#define FLY_NODE_SLICE_CORE_LEADER_OWNER_BOOKING_H

#include "node/slice/core/leader/owner.h"

typedef bool owner_fence_test(const void *user, const struct slice_state *s, uint32_t machine);

/* `user` must outlast the owner's last tick. */
void owner_consult_fences(struct owner *o, owner_fence_test *is_fenced, const void *user);

#endif
