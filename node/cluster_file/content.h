/*
 * content - the rows of one version of the cluster's machines file.
 *
 * Peers store and send the packed bytes unchanged, so the digest names the rows on every peer,
 * whatever fields a later release adds.
 */
#ifndef FLY_NODE_CLUSTER_FILE_CONTENT_H
#define FLY_NODE_CLUSTER_FILE_CONTENT_H

#include "fly/v1/machines_file.pb-c.h"
#include "node/cluster_file/core/agreement.h"
#include "node/inventory/inventory.h"
#include "node/inventory/row_authors.h"
#include "node/server/pool.h"

struct file_content {
    struct file_content *next; /* in its owner's list */
    struct file_digest digest;
    ProtobufCBinaryData packed; /* a FileRows */
    struct inventory_machine *rows;
    size_t count;
    struct row_authors authors;
};

/* Takes the inventory's machines away, which must be sorted by name, and the authors. */
struct file_content *file_content_pack(struct inventory *inventory, struct row_authors authors);
/* Copies the bytes. NULL: they are not valid rows. */
struct file_content *file_content_unpack(ProtobufCBinaryData packed);
/* Frees one content, which may be NULL. */
void file_content_free(struct file_content *content);
/* Searches a list. NULL: no content has this digest. */
const struct file_content *file_content_find(const struct file_content *list,
                                             const struct file_digest *digest);

#endif
