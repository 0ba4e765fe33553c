/* column_rules - judges a new machines file by the rules of node/inventory/inventory_columns.h. */
#ifndef FLY_NODE_CLUSTER_FILE_COLUMN_RULES_H
#define FLY_NODE_CLUSTER_FILE_COLUMN_RULES_H

#include "node/cluster/core/catalog/catalog.h"
#include "node/cluster_file/cluster_file.h"
#include "node/cluster_file/content.h"

struct file_change {
    const struct cluster_file *stored;
    const struct catalog *catalog;
    struct inventory *next;
    const struct inventory_machine *const *before; /* for each new row; NULL: it is added */
};

/* The size, labels, devices, cleaning time and teams of a machine without a stored row. Returns
 * `out`. */
const struct inventory_machine *column_rules_row_of(const struct catalog_machine *m,
                                                    struct inventory_machine *out);
/* Refuses a file that would drop a protected value, and lists its bad rows. The rows of a backup
 * get those values instead. */
enum fly_status column_rules_check(const struct file_change *change, struct fly_error *error);
/* Lists the erased columns, and appends a warning for each, for which the reply must have room. */
void column_rules_find_erased(const struct file_change *change, Fly__V1__ApplyMachinesReply *reply,
                              struct pool *pool);
/* Likewise for the machines that would lose all their teams, with one warning. */
void column_rules_find_opened(const struct file_change *change, Fly__V1__ApplyMachinesReply *reply,
                              struct pool *pool);

#endif
