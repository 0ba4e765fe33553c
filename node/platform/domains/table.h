/*
 * table - this node's copy of the domain records, in memory and in the file `domains` of the state
 * directory. The records contain private keys. The loop's thread only.
 */
#ifndef FLY_NODE_DOMAINS_TABLE_H
#define FLY_NODE_DOMAINS_TABLE_H

#include "node/platform/domains/core/record.h"
#include "node/statedir/folder.h"

struct domain_table {
    struct domain_set set; /* any merge moves the entries */
    uint64_t digest;       /* the XOR of their hashes */
    uint64_t version;      /* counts changes */
    uint64_t handed;       /* the version that the file was last given */
    uint64_t rejected;
    struct late_file *file;
};

/* `folder` is borrowed, and may be NULL for a node without a state directory. */
void domain_table_open(struct domain_table *t, const struct folder *folder);
void domain_table_close(struct domain_table *t);
/* Hands the records to the thread that writes the file, once that thread is idle. */
void domain_table_save(struct domain_table *t);
bool domain_table_is_durable(const struct domain_table *t, uint64_t version);

/* Stores a copy if the record prevails. `record` may borrow from the table. False: it is invalid,
 * or the table is full. */
bool domain_table_merge(struct domain_table *t, const Fly__V1__DomainRecord *record);
void domain_table_drop_tombstones(struct domain_table *t);

/* A hash of texts and numbers that is the same on all nodes. Never 0. */
uint64_t domain_hash(const char *const *texts, size_t text_count, const uint64_t *numbers,
                     size_t number_count);

#endif
