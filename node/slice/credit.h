/*
 * credit - whom the history names for a change that a round or a pass makes.
 *
 * A cordon or an uncordon without an author is internal, and the history does not show it. Only a
 * bid makes those. Any other has an admin's name, or else the cluster's. Pure.
 */
#ifndef FLY_NODE_SLICE_CREDIT_H
#define FLY_NODE_SLICE_CREDIT_H

#include "node/slice/reconcile.h"

/* Why a machine is cordoned, as far as this leader has seen. */
enum closure { CLOSURE_UNKNOWN, CLOSURE_BID, CLOSURE_ROW, CLOSURE_LEDGER, CLOSURE_DELETION };

/* Whether the machine's row is deleted, and this leader has not noted that as its closure. */
bool credit_is_new_deletion(const struct reconcile *r, uint32_t slot);
void credit_note_closure(const struct reconcile *r, uint32_t slot, enum closure closure);
/* Names the author in the call, which has its change and its machine. `row` is that machine's row,
 * or NULL. */
void credit_change(const struct reconcile *r, const struct inventory_machine *row, int64_t wall_ms,
                   struct owner_call *call);

#endif
