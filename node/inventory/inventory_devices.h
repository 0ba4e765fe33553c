/* inventory_devices - the columns `devices` and `gpus` of a machines file. */
#ifndef FLY_NODE_INVENTORY_INVENTORY_DEVICES_H
#define FLY_NODE_INVENTORY_INVENTORY_DEVICES_H

#include "node/inventory/inventory_csv.h"

/* False: a cell is unreadable, and has got a warning. */
bool inventory_take_devices(struct csv_table *table, struct inventory_machine *machine);
/* After that has failed: refuses a cell that was meant as a list of numbers. Its machine would lose
 * all its devices instead of one. */
enum fly_status inventory_refuse_device_list(struct csv_table *table);

#endif
