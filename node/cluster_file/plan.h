/*
 * plan - what a new machines file changes in the stored one.
 *
 * Two rows are the same machine if they have the same region and address, or else the same name.
 * Peers match rows with their machines in the same way, so a renamed row is not a removal.
 */
#ifndef FLY_NODE_CLUSTER_FILE_PLAN_H
#define FLY_NODE_CLUSTER_FILE_PLAN_H

#include "node/cluster/core/catalog/catalog.h"
#include "node/cluster_file/cluster_file.h"
#include "node/cluster_file/content.h"

enum { FILE_CHANGES_MAX = 500 };

/* Gives each row without a size that of its machine, or drops the row if it is new. Then fills in
 * the reply's counts, changes and warnings, whose texts are in the pool or in `next`'s warnings.
 * INVALID_ARGUMENT: the rules of a column refuse the file. */
enum fly_status file_plan(const struct cluster_file *stored, const struct catalog *catalog,
                          struct inventory *next, Fly__V1__ApplyMachinesReply *reply,
                          struct pool *pool, struct fly_error *error);

#endif
