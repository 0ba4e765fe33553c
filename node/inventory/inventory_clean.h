/* inventory_clean - the column `clean` of a machines file. */
#ifndef FLY_NODE_INVENTORY_INVENTORY_CLEAN_H
#define FLY_NODE_INVENTORY_INVENTORY_CLEAN_H

#include "node/inventory/inventory_csv.h"

/* False: a cell is unreadable, and has got a warning. */
bool inventory_take_clean(struct csv_table *table, struct inventory_machine *machine);

#endif
