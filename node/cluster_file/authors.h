/* authors - the authors of a version's rows: how they follow from the last version, and their form.
 */
#ifndef FLY_NODE_CLUSTER_FILE_AUTHORS_H
#define FLY_NODE_CLUSTER_FILE_AUTHORS_H

#include "fly/v1/machines_file_nodes.pb-c.h"
#include "node/cluster_file/cluster_file.h"
#include "node/server/pool.h"

/* A version that removes rows keeps so many of the earlier removals. */
enum { FILE_REMOVALS_KEPT = 1024 };

/* Credits `by` with what `next` changes. Equal rows give equal authors, so that a repeated file has
 * the stored digest. The caller frees `all`. */
struct row_authors file_authors_derive(const struct cluster_file *stored,
                                       const struct inventory *next, const char *by);
/* The message has its rows already, and borrows the authors. */
void file_authors_put(const struct row_authors *authors, Fly__V1__FileRows *message,
                      struct pool *pool);
/* Leaves out what is not valid, because the rows do not depend on it. The caller frees `all`. */
struct row_authors file_authors_get(const Fly__V1__FileRows *message);

#endif
