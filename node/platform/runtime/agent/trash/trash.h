/*
 * trash - the agent's part of the host's trash (node/platform/runtime/trash/store.h): it answers
 * questions, restores entries, and deletes them when they expire or the disk needs their space.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_TRASH_TRASH_H
#define FLY_NODE_RUNTIME_AGENT_TRASH_TRASH_H

#include "fly/v1/trash.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/volume/volume.h"
#include "node/platform/runtime/trash/store.h"

enum { TRASH_RESTORES_MAX = 4 };

/* A run of volumes.sh that restores files. It is unused while `id` is empty. */
struct trash_restore {
    struct agent *agent;
    struct child_run child;
    char id[TRASH_ID_SIZE];
};

/* The deletion of superseded releases. */
struct superseded {
    struct child_run child;
    bool has_more;  /* files were discarded after the child's start */
    uint64_t bytes; /* that remained to be freed when the disk had `free_bytes` */
    uint64_t free_bytes;
    struct loop_watch tools; /* the socket of node/platform/runtime/trash/reclaim.h */
};

struct agent_trash {
    struct agent *agent;
    int dir; /* -1: the disk had no room for it yet */
    struct loop_timer check;
    int64_t expire_ms;  /* since boot */
    int64_t evicted_ms; /* likewise */
    struct child_run deletes;
    bool deletes_again;
    struct superseded superseded;
    struct trash_restore restores[TRASH_RESTORES_MAX];
    struct fly_list predictions; /* written.c */
    uint32_t prediction_count;
};

/* --- upkeep.c --- */

/* The trash's directory, which the agent owns. -1: it cannot be created. */
int trash_dir(struct agent *a);
/* Evicts entries now if the disk needs their space, and sets the time of the next check. */
void trash_check(struct agent *a);
/* Deletes an entry. A child frees its space. */
void trash_delete(struct agent *a, const char *id);

/* --- superseded.c --- */

void superseded_start(struct agent *a);
void superseded_stop(struct agent *a);

/* --- snapshots.c --- */

bool trash_is_snapshot(const struct trash_entry *entry);
/* Refuses a snapshot whose file is in use. */
enum fly_status trash_check_snapshot(struct agent *a, const struct trash_entry *entry,
                                     struct fly_error *error);
/* Makes the entry the next numbered snapshot of its volume. */
enum fly_status trash_restore_snapshot(struct agent *a, const struct trash_entry *entry,
                                       struct fly_error *error);
/* A snapshot has become this volume. Reserves its blocks, if it has a fixed size and they fit. */
void trash_reserve_volume(struct agent *a, const char *owner, const char *name);

/* --- volumes.c --- */

/* Restores a volume, or begins to restore files. `name` is as in fly.v1.RestoreTrashRequest. */
enum fly_status trash_restore(struct agent *a, const struct trash_entry *entry, const char *name,
                              struct fly_error *error);
bool trash_is_restoring(const struct agent *a, const char *id);
/* Why the last restore of files failed; "": none did. */
void trash_restore_error(struct agent *a, const char *id, char out[static VOLUME_FAILED_SIZE]);

/* --- written.c --- */

/* Keeps nothing of the replicas that the app's destruction at `destroyed_ms` removes. */
void written_purge(struct agent *a, const char *owner, const char *name, int64_t destroyed_ms);
/* TRASH_ACTION_PREDICT: answers with the entries that removing the app's replicas would create. */
void written_predict(struct agent *a, const Fly__V1__TrashQuestion *q, uint64_t ticket);
void written_derive_ids(uint64_t vm, struct written_ids *out);

/* --- keep_files.c --- */

/* TRASH_ACTION_KEEP_FILES. False: this host has neither the replica nor its entry. Otherwise
 * `error` is set if the host refuses. */
bool trash_keep_files(struct agent *a, const Fly__V1__TrashQuestion *q, struct fly_error *error);

/* --- apps.c --- */

/* Creates the entry of a destroyed app if this host stores its release, or else purges the app. */
void trash_keep_app(struct agent *a, const char *owner, const char *name,
                    const Fly__V1__TrashedApp *app);
/* Deletes the workloads and secrets that an app had until `until_ms`, unless an entry pins them. */
void trash_purge_app(struct agent *a, const char *owner, const char *name, int64_t until_ms);
/* A packed fly.v1.TrashReply with the contents, which the caller frees. Empty: the entry lacks
 * them. */
struct fly_bytes trash_read_app(struct agent *a, const char *id, const Fly__V1__TrashQuestion *q);

#endif
