/*
 * booking_bars - what refuses a booking besides its machine: the user's quota, and the waiters that
 * it may not pass. Advice and lists of candidates fetch both, and give them to the rule.
 */
#ifndef FLY_NODE_PLACEMENT_BOOKING_BARS_H
#define FLY_NODE_PLACEMENT_BOOKING_BARS_H

#include "node/admin/front_uses.h"

struct booking_bars;
/* Must answer `call`, unless that is NULL because it has already ended. */
typedef void booking_bars_done(struct front *f, struct rpc_call *call, struct booking_bars *bars);

/* Embed it, all zero. Nothing is then barred. */
struct booking_bars {
    bool ignores_line; /* the caller may set these two before the fetch */
    bool ignores_quota;

    struct fanout fan;
    uint64_t cookie; /* of the call, in front.served */
    booking_bars_done *done;

    int64_t *awaited_ms; /* of each machine; NULL: nobody waits */
    size_t count;
    bool misses_line;

    bool has_quota;
    struct quota quota;
    char *subject;
    struct quota_use peak;
    struct timetable table;
    struct uses uses;
    struct quota_use wanted; /* of the last machine, whose size the next one mostly shares */
    struct placing_period *spent;
    size_t spent_count;
};

/* Whether anything may bar this user. Needs no call. */
bool booking_bars_may_apply(const struct booking_bars *bars, struct front *f,
                            const struct rpc_call *call);
/* Holds the call, and runs `done` once, possibly before it returns. `is_booking` is false for a
 * request whose quota has room now. */
void booking_bars_fetch(struct booking_bars *bars, struct front *f, struct rpc_call *call,
                        const char *const *machines, size_t count, bool is_booking,
                        booking_bars_done *done);
/* True: somebody has not answered, and `out` is a temporary refusal that says so. */
bool booking_bars_are_unknown(const struct booking_bars *bars, struct refusal *out);
/* Completes the machine with this index, which borrows until the next call. */
void booking_bars_apply(struct booking_bars *bars, size_t index, const struct placing_spec *spec,
                        struct placing_machine *machine);
/* Gives the machine the times at which the quota has no room for `wanted`. Needs `has_quota`. */
void booking_bars_spend(struct booking_bars *bars, const struct quota_use *wanted, int64_t now_ms,
                        struct placing_machine *machine);
void booking_bars_free(struct booking_bars *bars);

#endif
