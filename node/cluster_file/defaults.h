/*
 * defaults - a file without the columns for regions, cores or memory.
 *
 * The reader has given each row the defaults. Only new machines get those: a shorter sheet must
 * neither move nor shrink a machine that exists, nor erase the optional columns that it lacks.
 */
#ifndef FLY_NODE_CLUSTER_FILE_DEFAULTS_H
#define FLY_NODE_CLUSTER_FILE_DEFAULTS_H

#include "node/cluster_file/column_rules.h"
#include "node/cluster_file/row.h"

/* Comes before the rows are paired, because an address identifies a machine only in its region. */
void file_defaults_keep_regions(const struct cluster_file *stored, struct file_places places,
                                const struct catalog *catalog, struct inventory *next);
/* Also counts the new machines, and adds a warning that says what they get. Refuses the file if it
 * cannot tell which values a row's machine has. */
enum fly_status file_defaults_keep_values(const struct file_change *change,
                                          struct fly_error *error);

#endif
