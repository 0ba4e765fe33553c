/* inventory_clean - the column `clean` of a machines file. */
#ifndef FLY_NODE_INVENTORY_INVENTORY_CLEAN_H
#define FLY_NODE_INVENTORY_INVENTORY_CLEAN_H

#include "node/inventory/inventory_csv.h"

/* Older releases ignored the column, so a bad cell gets a warning, and the row still loads. */
void inventory_take_clean(struct csv_table *table, struct inventory_machine *machine);

#endif
