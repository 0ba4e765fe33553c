/*
 * access - the guests and the offer of a reservation, and the launch that succeeds a VM.
 *
 * A record never changes its owner or its booked times. Instead, one command ends it and makes its
 * *successor* on the same machine: the reservation of the user who takes an offer, or the booking
 * with new times. Stored entries are applied by these rules, so their results must not change.
 * Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_ACCESS_H
#define FLY_NODE_SLICE_CORE_STATE_ACCESS_H

#include "node/slice/core/state/state.h"

/* Why the living VM cannot get this change, as a static text; NULL: it can. */
const char *slice_access_obstacle(const struct slice_record *r, enum access_change change,
                                  const char *user);
/* Whether the subject's launch on this machine may end `terms->predecessor` at this slice time. */
bool slice_may_succeed(const struct slice_state *s, uint32_t machine, const char *subject,
                       const struct vm_terms *terms, int64_t slice_ms);

#endif
