/* idle - which reservations `tend --idle` may shorten, as the client and the slice agree. Pure. */
#ifndef FLY_PROTO_MODEL_IDLE_H
#define FLY_PROTO_MODEL_IDLE_H

#include <stdbool.h>
#include <stdint.h>

enum { IDLE_GRACE_MIN_S = 15 * 60 };

/* As the wall time of an extension: the end from before the shortening, which may be none. */
#define IDLE_FORMER_END_S UINT32_MAX
/* As the most seconds that an extension may leave. */
#define IDLE_NO_LIMIT_S UINT32_MAX

/* A command ends its own reservation, and a booking's time was promised. A maintenance is a booking
 * too. Stored entries are applied by this rule, so it must stay. */
static inline bool idle_spares(bool is_held, bool was_booked)
{
    return is_held || was_booked;
}

#endif
