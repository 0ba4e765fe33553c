/*
 * app_table - this node's copy of all app records, in memory and in the state directory.
 *
 * Entries are never removed or moved. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_RECORDS_APP_TABLE_H
#define FLY_NODE_APPS_RECORDS_APP_TABLE_H

#include "node/platform/apps/core/draft.h"
#include "node/statedir/folder.h"
#include "proto/base/bytes.h"
#include "proto/model/app/databases.h"
#include "proto/model/placement.h"

enum {
    TABLE_BUCKETS = 256,
    TABLE_RECORDS_MAX = 65536,     /* including those of destroyed apps */
    TABLE_RECORD_SIZE = 512 << 10, /* packed */
};

struct app_entry {
    Fly__V1__App *app; /* replaced by every change */
    uint8_t *packed;
    size_t size;
    uint64_t digest;
    uint8_t bucket;
    uint64_t version; /* of the first file that has this record */
    /* Work for this node's host, stored with the record: */
    bool revives; /* see app_host_revives */
    bool sweeps;  /* some stored releases may have become obsolete */
    /* State of other modules, which free it: */
    int64_t etcd_revision;
    struct app_progress *progress;
    struct app_watch *watch;
    Fly__V1__AppStatus *summary;
};

struct app_table {
    struct app_entry **entries; /* ordered by name and owner */
    size_t count;
    uint64_t buckets[TABLE_BUCKETS]; /* each is the XOR of its records' digests */
    uint64_t digest;
    uint64_t changes;  /* counts changes of records */
    uint64_t rejected; /* counts records that could not be merged */
    uint32_t slice;    /* of this node's host */
    struct late_file *file;
    uint64_t version; /* of the file's next contents */
    uint64_t handed;  /* the version that the file was last given */
    struct app_draft *scratch;
};

/* `folder` is borrowed, and may be NULL for a node without a state directory. */
void table_open(struct app_table *t, const struct folder *folder, uint32_t slice);
void table_close(struct app_table *t);
/* Hands what has changed to the thread that writes the file. */
void table_save(struct app_table *t);
bool table_is_durable(const struct app_table *t, const struct app_entry *entry);
/* `revives` or `sweeps` of an entry has changed. */
void table_touch(struct app_table *t);

/* The index of the first entry that is not before this key. An empty owner sorts first. */
size_t table_seek(const struct app_table *t, const char *name, const char *owner);
struct app_entry *table_find(const struct app_table *t, const char *name, const char *owner);
/* The catalog borrows the table, and has the records that exist now. */
struct app_catalog table_catalog(const struct app_table *t);
/* Merges a packed record into the table. NULL: the record is invalid, or the table is full. */
struct app_entry *table_merge(struct app_table *t, struct fly_bytes packed);

#endif
