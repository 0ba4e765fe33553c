/*
 * front_bookable - which machines could be booked for a time, from the owners of their slices.
 *
 * The catalog knows only each machine's next booking, and no holder's end. Each owner therefore
 * judges its own machines, as it would judge the booking, and returns the best of them.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_BOOKABLE_H
#define FLY_NODE_PLACEMENT_FRONT_BOOKABLE_H

#include "fly/v1/slice.pb-c.h"
#include "node/server/forward.h"
#include "node/server/handler.h"

struct bookable_machine {
    char name[FLY_NAME_SIZE];
    int64_t free_until_ms; /* 0: no booking follows */
    uint64_t rank;         /* these two: as in BookableReply */
    int64_t from_ms;
};

struct bookable_slice {
    uint32_t slice;
    bool answered;
    uint32_t total;
    uint32_t over_quota; /* these two: as in CandidatesReply */
    uint32_t awaited;
    size_t count; /* the best of them, up to the request's limit */
    struct bookable_machine *machines;
};

/* Must answer `call`. It is not run if the call has ended meanwhile. */
typedef void bookable_done(struct front *f, struct rpc_call *call,
                           const struct bookable_slice *slices, size_t count);
/* Holds the call, asks every reachable slice that may have a matching machine, and runs `done`,
 * possibly before it returns. The request needs no `slice`. */
void front_bookable_fetch(struct front *f, struct rpc_call *call, Fly__V1__BookableRequest request,
                          bookable_done *done);

/* Asks the owner of one slice, if that is reachable. The answer of this node's own is in `out` at
 * once, and the fan-out gets any other with `context`. The caller frees `out->machines`. */
void front_bookable_ask(struct fanout *fan, struct rpc_call *call,
                        const Fly__V1__BookableRequest *request, uint64_t context,
                        struct bookable_slice *out);
void front_bookable_take(const struct rpc_reply *reply, struct bookable_slice *out);

/* Slice.Bookable */
front_handler front_slice_bookable;

#endif
