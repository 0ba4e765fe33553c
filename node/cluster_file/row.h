/* row - one row of the cluster's machines file. */
#ifndef FLY_NODE_CLUSTER_FILE_ROW_H
#define FLY_NODE_CLUSTER_FILE_ROW_H

#include "fly/v1/machines_file.pb-c.h"
#include "node/cluster_file/cluster_file.h"
#include "node/inventory/inventory.h"
#include "node/server/pool.h"

/* NULL: the file has no such row. */
const struct inventory_machine *file_row_named(const struct cluster_file *file, const char *name);

/* The rows that have an address, sorted by it. */
struct file_places {
    const struct inventory_machine **rows;
    size_t count;
};

struct file_places file_places_of(const struct cluster_file *file, struct pool *pool);
/* Without a region, the address must be that of only one row. NULL: there is no such row. */
const struct inventory_machine *file_row_at(struct file_places places, const char *address,
                                            const char *region);

/* In anything but their names. */
bool file_rows_differ(const struct inventory_machine *a, const struct inventory_machine *b);
/* The message is in the pool, and borrows the row's texts. */
Fly__V1__MachineRow *file_row_message(const struct inventory_machine *row, struct pool *pool);

#endif
