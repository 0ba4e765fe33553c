/*
 * store - a host's trash. Shell. The agent and the tools that it starts may use it concurrently.
 *
 * The trash is the directory `.trash` among the volumes, so a volume enters it by a rename.
 *
 *   ID/entry     "KIND DELETED_MS BYTES OWNER NAME", a line for people, and maybe "old-copy"
 *   ID/data      the deleted data: a file, or a directory of files. It appears last, by a rename
 *   ID/held      exists while the entry is exempt from eviction; expiry removes it after a day
 *   ID/evicted   `entry` after the host has needed the space; its modification time says when
 *   .gone-ID/    an entry that is being deleted
 *
 * A kind may add files to ID/. Expiry and eviction work for every kind, also for an unknown one.
 */
#ifndef FLY_NODE_RUNTIME_TRASH_STORE_H
#define FLY_NODE_RUNTIME_TRASH_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/timeline.h"

#define TRASH_DIRECTORY ".trash"
#define TRASH_DATA "data"
#define TRASH_GONE ".gone-"

#define TRASH_VOLUME "volume"     /* `data` is the volume's directory */
#define TRASH_FILES "files"       /* `data` is a tar archive of paths in the volume NAME */
#define TRASH_DATABASE "database" /* `data` is a tar archive from a replica of the app NAME */
#define TRASH_WRITTEN "written"   /* the same for the replica's other files */
#define TRASH_APP "app"           /* `data` lists stored workloads, which the agent then keeps */
/* `data` is a directory with the file TRASH_DISK, an earlier state of the volume NAME. */
#define TRASH_SNAPSHOT "snapshot"
#define TRASH_UPGRADE "upgrade" /* the same, but taken automatically */
#define TRASH_DISK "disk"
/* In the two entries of a replica: a packed fly.v1.WrittenFiles. */
#define TRASH_CONTENTS "contents"

#define TRASH_KEPT_MS (INT64_C(7) * 86400000)
#define TRASH_HELD_MS INT64_C(86400000)

enum {
    TRASH_ID_DIGITS = 12,
    TRASH_ID_SIZE = TRASH_ID_DIGITS + 1,
    TRASH_KIND_SIZE = 16,
    TRASH_NAME_SIZE = 64,
    TRASH_DETAIL_SIZE = 160,
    TRASH_PATH_SIZE = 64, /* of a file of an entry, relative to the trash */
    TRASH_ENTRIES_MAX = 10000,
    TRASH_CONTENTS_BYTES = 14 << 10,
};

enum trash_state { TRASH_PENDING, TRASH_KEPT, TRASH_EVICTED };

struct trash_entry {
    char id[TRASH_ID_SIZE];
    char kind[TRASH_KIND_SIZE];
    char owner[TRASH_NAME_SIZE];
    char name[TRASH_NAME_SIZE];
    char detail[TRASH_DETAIL_SIZE];
    uint64_t bytes; /* that deleting `data` frees */
    int64_t deleted_ms;
    int64_t evicted_ms;
    int64_t written_ms; /* the modification time of its file; trash_read sets it */
    enum trash_state state;
    bool held;        /* no lack of space evicts it, because its owner may be about to restore it */
    bool of_old_copy; /* false in entries from before 0.16.0 */
};

struct trash_listing {
    struct trash_entry *entries; /* the oldest first; the caller frees it */
    size_t count;
    bool complete; /* false: an entry could not be read */
};

/* Opens the trash `path`, relative to the directory `at`. -1: errno. */
int trash_open(int at, const char *path);
/* "ID/FILE". Returns `out`. */
const char *trash_path(const char *id, const char *file, char out[static TRASH_PATH_SIZE]);

/* Creates a pending entry, with a random id unless it has one. False: errno, and nothing is left.
 */
bool trash_begin(int trash, struct trash_entry *entry);
/* Adds a durable file to an entry. The file TRASH_DATA completes the entry. False: errno. */
bool trash_write(int trash, const char *id, const char *file, const void *bytes, size_t size);
/* Completes an entry with its file `file`, which the caller has synced. False: errno. */
bool trash_commit(int trash, const char *id, const char *file);
/* False: errno; ENOENT if there is no such entry, or it is damaged. */
bool trash_read(int trash, const char *id, struct trash_entry *out);
struct trash_listing trash_list(int trash);
/* Returns the size of the entry's file TRASH_CONTENTS; 0: it has none. */
size_t trash_read_contents(int trash, const char *id, uint8_t out[static TRASH_CONTENTS_BYTES]);
/* Whether the entry is evicted before all others, and never takes the place of one. */
bool trash_is_expendable(const struct trash_entry *entry);

/* Takes an entry out of the trash at once. Its space is free after trash_delete_gone. */
void trash_discard(int trash, const char *id);
void trash_delete_gone(int trash);
/* Discards expired entries, those beyond TRASH_ENTRIES_MAX in the order of eviction, and what a
 * crash has left. Returns their number. It also ends the holds that are TRASH_HELD_MS old. */
size_t trash_expire(int trash, const struct timeline *timeline);
/* When a kept entry expires, if the wall clock makes no further jump. */
int64_t trash_expires_ms(const struct trash_entry *entry, const struct timeline *timeline);

/* The space that eviction can free. It spares held entries. */
uint64_t trash_bytes(int trash);
/* Deletes the data of entries until `bytes` are freed: the expendable ones first, and the oldest of
 * each group first. Returns their number. */
size_t trash_evict(int trash, uint64_t bytes);
/* Deletes the data of one entry, which stays as a marker. */
void trash_evict_entry(int trash, const char *id);
/* Evicts for a request that lacks `bytes`, but it evicts only entries that free space, and none
 * unless they suffice. Returns whether they did. */
bool trash_make_room(int trash, uint64_t bytes);
/* The same, but it evicts only expendable entries. */
bool trash_make_room_among_expendable(int trash, uint64_t bytes);
/* trash_make_room for the trash `path`, if that exists. */
bool trash_make_room_at(int at, const char *path, uint64_t bytes);

#endif
