/* front_times - the start and the end that a request states on the wall clock. */
#ifndef FLY_NODE_PLACEMENT_FRONT_TIMES_H
#define FLY_NODE_PLACEMENT_FRONT_TIMES_H

#include "node/placement/core/launch.h"
#include "node/server/handler.h"
#include "proto/model/booking.h"

#define FRONT_CALENDAR_HINT "this limit rises once all nodes are upgraded"

static inline bool front_times_given(const Fly__V1__LaunchRequest *q)
{
    return q->starts_at_ms != 0 || q->ends_at_ms != 0;
}

/* The limits of a booking by this user, or by one who is no admin if that is NULL. */
enum booking_calendar front_calendar(const struct front *f, const struct gate_peer *user);
/* Puts both times into `terms`. *ttl_s is the request's own, or else the time that it would last.
 * False: refused here. */
bool front_times_read(const struct front *f, struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                      struct vm_terms *terms, uint32_t *ttl_s);
/* The wall time until which the launch needs its machine, or STAY_ENDLESS. */
int64_t front_times_end_ms(const struct front *f, const struct launch_spec *spec);
/* Whether the launch may fit before a booking. */
bool front_times_may_use_gap(const struct front *f, const struct launch_spec *spec);

#endif
