/*
 * retired - what the ledger says about the slices of removed peers (design/slices.md#retired).
 *
 * A retired slice is a LEDGER_PEER_GONE entry with the flag LEDGER_RETIRED. Its leader writes that
 * entry after the peer's revocation, and adds LEDGER_SPENT once the slice has nothing left.
 */
#ifndef FLY_NODE_LEDGER_RETIRED_H
#define FLY_NODE_LEDGER_RETIRED_H

#include "node/ledger/core/ledger.h"
#include "node/server/front.h"

/* NULL: the slice was never retired. The entry outlasts the slice. */
const struct ledger_entry *front_ledger_retirement(const struct front *f, uint32_t slice);
/* False once the slice is forgotten. */
bool front_ledger_is_retired(const struct front *f, uint32_t slice);
/* Whether the slice's node is neither a member nor expected back, and no removal has finished with
 * the slice. `is_expected`: that node may be a missing member. */
bool front_ledger_is_left_behind(const struct front *f, uint32_t slice, bool is_expected);

#endif
