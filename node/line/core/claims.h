/* claims - what a place keeps from later ones, and what those may still use (line.h). Private to
 * this directory. */
#ifndef FLY_NODE_LINE_CORE_CLAIMS_H
#define FLY_NODE_LINE_CORE_CLAIMS_H

#include "node/line/core/decision.h"

/* Adds the claim of a place whose turn has been decided. */
void claims_add(struct decision *d, struct line_place *p);
/* Fills SET_BARRED with the machines on which the place must not start now. Without `fixed_end`,
 * its VMs count as endless. Returns whether it may use any machine that an earlier place wants. */
bool claims_bar(struct decision *d, const struct line_place *p, enum line_right right,
                bool fixed_end);
/* How many VMs of its parts the machine takes now, if each part had it alone. */
uint64_t claims_room_on(const struct decision *d, const struct line_place *p, size_t machine);

#endif
