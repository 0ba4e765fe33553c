/*
 * volume_table - which host has each volume, as entries of the ledger. Pure.
 *
 * A name without a record is new. A host therefore records a volume before it creates it, and never
 * ends a record merely because it cannot find the volume. Only these end a record:
 *
 *   - the volume was planned, and has not appeared;
 *   - a user has removed the volume, or its name;
 *   - the volume's app has moved to another host, which has the volume.
 *
 * Each host has its own record of a name, so no two hosts overrule each other.
 */
#ifndef FLY_NODE_STORAGE_CORE_VOLUME_TABLE_H
#define FLY_NODE_STORAGE_CORE_VOLUME_TABLE_H

#include <stddef.h>

#include "node/ledger/core/ledger.h"
#include "proto/model/mounts.h"
#include "proto/model/placement.h"

/* A launch creates its volumes well within this time, or has failed. */
enum { VOLUME_PLAN_MS = 60000 };

struct volume_key {
    char owner[FLY_SUBJECT_SIZE];
    char name[VOLUME_NAME_SIZE];
};

enum volume_presence { VOLUME_HOST_ANSWERS, VOLUME_HOST_ABSENT, VOLUME_HOST_REMOVED };

/* The table as one node sees it. */
struct volume_table {
    struct ledger *ledger;
    uint32_t slice;      /* this node's; 0: it is no peer */
    const char *machine; /* its name, which outlasts it in the records */
    int64_t boot_ms;
    int64_t wall_ms;
    enum volume_presence (*presence)(const void *user, uint32_t slice);
    /* The slice on which an app mounts the volume; 0: none does. */
    uint32_t (*home)(const void *user, const struct volume_key *key);
    const void *user;
};

struct volume_key volume_key_of(const char *owner, const char *name);
/* Of a record. False: the entry is none, or has ended. */
bool volume_key_read(const struct ledger_entry *e, struct volume_key *out);
/* For qsort and bsearch, also of structs that begin with a key. */
int volume_key_compare(const void *a, const void *b);

/* --- for a volume that no host has listed --- */

/* A later verdict prevails over an earlier one. */
enum volume_verdict {
    VOLUME_IS_NEW,
    VOLUME_HAS_VANISHED, /* its host has looked for it in vain */
    VOLUME_IS_LOST,      /* with its host, which was removed */
    VOLUME_IS_UNLISTED,  /* by its host, which has not said yet what became of it */
    VOLUME_IS_AWAY,      /* with its host, which does not answer */
};

struct volume_place {
    enum volume_verdict verdict;
    const struct ledger_entry *record; /* NULL if the volume is new */
};

struct volume_place volume_table_find(const struct volume_table *t, const struct volume_key *key);
/* Whether the table has all volumes of that host. */
bool volume_table_covers(const struct ledger *l, uint32_t slice);
/* Makes the name new again, if its volume is lost or has vanished. */
void volume_table_forget(const struct volume_table *t, const struct volume_key *key);
/* Records a volume that an app has used on a host that was removed before it could say so itself.
 * Every node may do that, and it never overrules what a node has stated. */
void volume_table_adopt(struct ledger *l, uint32_t slice, const struct volume_key *key);

/* --- for a host --- */

/* Whether the host has created the volume, and nobody has asked it to remove that. */
bool volume_table_has_had(const struct volume_table *t, const struct volume_key *key);
/* For a volume that the host has had and lacks, and of which it may have no record yet. */
void volume_table_note_vanished(const struct volume_table *t, const struct volume_key *key);
/* Before the host may create the volume. Returns the record that other peers should have by then,
 * or NULL if they know the name already. */
const struct ledger_entry *volume_table_plan(const struct volume_table *t,
                                             const struct volume_key *key);
/* Before the host may remove the volume. */
void volume_table_note_removal(const struct volume_table *t, const struct volume_key *key);

struct listed_volume {
    struct volume_key key;
    bool created; /* otherwise it has only a directory so far */
    bool busy;
};

struct volume_listing {
    struct listed_volume *volumes; /* sorted by their keys */
    size_t count;
    int64_t begun_ms;   /* on the boot clock */
    int64_t started_ms; /* of the node, whose earlier plans may still be carried out */
};

/* States what the host has found. Returns whether a plan or a removal is unfinished. */
bool volume_table_publish(const struct volume_table *t, const struct volume_listing *listing);

#endif
