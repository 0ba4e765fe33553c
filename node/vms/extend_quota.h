/* extend_quota - how far a user's own bookings let the user extend a VM within the quota. */
#ifndef FLY_NODE_VMS_EXTEND_QUOTA_H
#define FLY_NODE_VMS_EXTEND_QUOTA_H

#include "node/admin/timetable.h"
#include "node/server/handler.h"

/* The VM must end by `clash.at_ms`. */
struct extension_bar {
    struct quota quota;
    struct quota_span vm;
    struct quota_clash clash;
};

/* What the caller wants back after the count. */
struct extension {
    uint64_t vm;
    uint64_t left_ms;
};

/* Answers the call and returns 0, or returns its cookie in front.directs. `bar` NULL: no booking is
 * in the way, or the VM is another user's. */
typedef uint64_t extend_quota_done(struct front *f, struct rpc_call *call,
                                   struct extension extension, const struct extension_bar *bar);
/* Runs `done` at once unless the caller has a quota and bookings, and never if the call ends. */
void extend_quota_check(struct front *f, struct rpc_call *call, struct extension extension,
                        extend_quota_done *done);
void extend_quota_refuse(struct front *f, struct rpc_call *call, const struct extension_bar *bar);

#endif
