/*
 * older_peers - keeps allocations from peers that cannot enforce the destroy policy.
 *
 * A member before 0.17.0 may join after an admin has set the policy `owner`. It lets any user
 * destroy the allocations in its slice, so this edge places none there. The slice still records
 * keys, and still takes programs, which have always belonged to their owners.
 */
#ifndef FLY_NODE_PLACEMENT_OLDER_PEERS_H
#define FLY_NODE_PLACEMENT_OLDER_PEERS_H

#include "node/server/handler.h"

/* The member because of which the slice gets no allocation; NULL: there is none. */
const struct gossip_member *older_peers_find(const struct front *f, uint32_t slice);
/* Makes a call that would allocate in such a slice ask only about its key. */
void older_peers_restrict(const struct front *f, struct launch_call *out);
/* True: such a slice has the room that the launch did not find, and `r` says so. */
bool older_peers_explain(const struct front *f, const struct launch_spec *spec, struct refusal *r);

#endif
