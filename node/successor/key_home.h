/*
 * key_home - keeps the home of text keys and used invites current, and explains why there is none.
 *
 * The home is the first slice, or its successor (node/cluster/core/catalog/successor.h). While a
 * node knows no home, it asks the peers for their records. Nobody sends anything otherwise.
 * `router_key_home` has the result.
 */
#ifndef FLY_NODE_SUCCESSOR_KEY_HOME_H
#define FLY_NODE_SUCCESSOR_KEY_HOME_H

#include "node/cluster/core/catalog/successor.h"
#include "node/server/handler.h"

/* Call this when a slice has been declared lost. */
void key_home_refresh(struct front *f);
void key_home_note_retired(struct front *f, uint32_t tag);
const struct successor *key_home_successor(const struct front *f);
/* Whether the agreement has this slice, which this node may know only from a peer's record. */
bool key_home_knows_slice(const struct front *f, uint32_t tag);

/* Says for which node the successor waits. The refusal is temporary. */
void key_home_explain(const struct front *f, struct refusal *r);
/* The home. 0: there is none, and the call is refused here. */
uint32_t key_home_require(const struct front *f, struct rpc_call *call);

#endif
