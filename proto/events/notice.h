/* notice - when an owner is told that a reservation ends soon. Pure. */
#ifndef FLY_EVENTS_NOTICE_H
#define FLY_EVENTS_NOTICE_H

#include <stdint.h>

enum { NOTICE_LEAD_MS = 900000, NOTICE_LIFE_MIN_MS = 20000 };

/* How long before its end; 0: the reservation is too short for a notice. */
static inline int64_t notice_lead_ms(int64_t life_ms)
{
    return life_ms < NOTICE_LIFE_MIN_MS   ? 0
           : life_ms / 4 < NOTICE_LEAD_MS ? life_ms / 4
                                          : NOTICE_LEAD_MS;
}

#endif
