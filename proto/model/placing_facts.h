/* placing_facts - describes a machine's care and its holders for placing.h. Pure. */
#ifndef FLY_PROTO_MODEL_PLACING_FACTS_H
#define FLY_PROTO_MODEL_PLACING_FACTS_H

#include "proto/model/care.h"
#include "proto/model/placing.h"

static inline void placing_add_care(const struct machine_care *care, struct placing_machine *out)
{
    out->down = care->state == CARE_DOWN;
    out->cleaning = care->state == CARE_CLEANING;
    out->cleaned_ms = out->cleaning ? care->since_ms + booking_ms(care->clean_s) : 0;
    out->clean_s = care->clean_s;
}

/* Fills only the holder's times, from those of holder_end_ms. Only a booking assumes an end for a
 * lease without a limit. */
static inline struct placing_holder placing_holder_of(bool renews, int64_t end_ms, int64_t limit_ms,
                                                      const struct placing_spec *spec)
{
    const bool open = renews && limit_ms == 0;

    return (struct placing_holder){.end_ms =
                                       open && spec->starts_ms == 0
                                           ? STAY_ENDLESS
                                           : holder_end_ms(renews, end_ms, limit_ms, spec->now_ms),
                                   .open = open};
}

#endif
