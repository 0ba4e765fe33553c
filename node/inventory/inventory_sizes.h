/*
 * inventory_sizes - how large the machine of a row is, in the units that people write.
 *
 * Part of inventory; for inventory_machines alone, whose columns these are.
 */
#ifndef FLY_NODE_INVENTORY_SIZES_H
#define FLY_NODE_INVENTORY_SIZES_H

#include "node/inventory/inventory_csv.h"

/* Slots of the table. Memory is in the first of its two that the file has. */
enum {
    NAME,
    HOSTNAME,
    HOST,
    REGION,
    ADDRESS,
    CORES,
    CORES_ALLOCATED,
    MEMORY,           /* bytes, unless a unit stands in the cell */
    MEMORY_WITH_UNIT, /* of its title, or of each cell */
    MEMORY_ALLOCATED,
    STATUS,
    LABELS,
    DEVICES,
    GPUS,
    CLEAN,
    TEAMS,
};

/* MEMORY_WITH_UNIT if the file has none. */
int sizes_memory_slot(const struct csv_table *table);

/* Whether the row lacks its cores or its memory, as exports show a machine that is down. */
bool sizes_are_missing(const struct csv_table *table);

/* What the row has, less what it says is allocated already, or the default in a file without the
 * column; refusals as csv_refuse_value. */
enum fly_status sizes_take_cores(struct csv_table *table, struct inventory_machine *machine);
enum fly_status sizes_take_memory(struct csv_table *table, struct inventory_machine *machine);

#endif
