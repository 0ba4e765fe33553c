/*
 * inventory_match - which machine of the slice each machine of the inventory is.
 *
 * The slice's log knows a machine by its name, and names change: a row is renamed, a column has
 * another title, the host gets another hostname. A second machine for the same iron would give its
 * cores out twice. So a row is also known by its region and address, and the host by being the
 * node's own:
 *
 *   the host   is what DIR/machines calls so. It keeps the name that it was first stored with: at
 *              the cluster's founder the hostname, elsewhere the node's name. Unless that name is
 *              known to be free, it gets the slice's tag.
 *              In a slice that a node without that file left, it is what looks like it.
 *   a row      whose old name has VMs goes on under the old name; without VMs it is renamed.
 *   doubled    are machines that are one and have VMs under both names: the second one is cordoned
 *              and keeps what its VMs use, the first one has the rest.
 *
 * Part of inventory; a function of what it is given, but for the heap.
 */
#ifndef FLY_NODE_INVENTORY_MATCH_H
#define FLY_NODE_INVENTORY_MATCH_H

#include "node/inventory/inventory.h"
#include "node/inventory/inventory_known.h"
#include "node/slice/core/state/state.h"

struct inventory_match;

/* NULL: no memory. `known` is what was kept of this slice. All three are borrowed. O(machines). */
struct inventory_match *inventory_match_create(const struct inventory *inventory,
                                               const struct slice_state *s,
                                               const struct inventory_known *known);
void inventory_match_destroy(struct inventory_match *match);

/* The slot of the machine at this place of the inventory; SLICE_NONE: it is to be added. */
uint32_t inventory_match_slot(const struct inventory_match *match, size_t place);
/* What the slice should have for it: the name that it has there, and its size less what the VMs of
 * its doubles use. */
void inventory_match_wanted(const struct inventory_match *match, size_t place,
                            struct inventory_machine *out);
/* The place of the machine that this slot, which has VMs, is a second time; SLICE_NONE: it is not.
 */
uint32_t inventory_match_doubled(const struct inventory_match *match, uint32_t slot);
/* Nothing in the inventory is the machine in this slot. */
bool inventory_match_gone(const struct inventory_match *match, uint32_t slot);
/* The place of the row that replaces the empty machine in this slot; SLICE_NONE: none does. */
uint32_t inventory_match_successor(const struct inventory_match *match, uint32_t slot);
/* The row that is the host, which --host brings already: the host is not brought. Or NULL. */
const struct inventory_machine *inventory_match_listed(const struct inventory_match *match);

/* The hostname that the host had when its machine was first stored; "" without a host. */
const char *inventory_match_hostname(const struct inventory_match *match);

/* What is to be kept of the slice, before anything is changed. False: no memory. */
bool inventory_match_keep(const struct inventory_match *match, const struct inventory_known *known,
                          struct inventory_known *out);

#endif
