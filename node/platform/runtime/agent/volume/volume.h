/*
 * volume - disks of a host that outlive its VMs, below `volumes` in the state directory. Each is a
 * file system in a file, whose users have the numbers of an image: a keeper mounts it with the IDs
 * of its VM (node/platform/runtime/keeper/fs/volume_mounts.h). This header is for the files of this
 * directory.
 *
 *   OWNER/NAME/disk         the volume (node/platform/runtime/keeper/fs/volume_image.h)
 *   OWNER/NAME/vm           the VM that has it exclusively, or had it last:
 *                           "ID SIZE PLACE NAME LABEL PROCESS"; SIZE and LABEL are for a new `disk`
 *   OWNER/NAME/with-ID      the same line from each VM that mounts it concurrently
 *   OWNER/NAME/for-ID       the same line from a one-off VM, until `disk` has been created for it
 *   OWNER/NAME/disk.users   the locks of the keepers that mount it
 * (node/platform/runtime/keeper/fs/volume.h) OWNER/NAME/snapshot-N   a sparse copy OWNER/NAME/new
 * the next `disk` or snapshot, which is not complete yet OWNER/NAME/sums         the checksums of
 * `new` (node/platform/runtime/layer/volume/mirror.c) OWNER/NAME/grow         "WANTED PRESENT": the
 * sizes, while a growth is unfinished OWNER/NAME/commit-ID    the client of an import has sent its
 * whole stream OWNER/NAME/frozen       exists while writers wait for a copy OWNER/NAME/lock held by
 * whoever changes it OWNER/NAME/words        the error of the last change; empty: there was none
 *   OWNER/NAME/merge        a packed fly.v1.VolumeMerge
 * (node/platform/runtime/layer/volume/report.h) OWNER/NAME/unserved     "SNAPSHOT APP RELEASE":
 * since that snapshot was taken, only replicas of that release have mounted it (upgrades.sh)
 *   OWNER/NAME/served-ID    that VM runs, or may have taken traffic
 * (node/platform/runtime/keeper/traffic.h) OWNER/NAME/restoring/   a restore that is decided but
 * not finished; no VM mounts the volume OWNER/NAME/awaited      the next VM fills it with files of
 * a removed replica (node/platform/runtime/layer/volume/awaited.h) OWNER/NAME/restored     the id
 * of the last such restore OWNER/NAME/last-mount   a packed fly.v1.VolumeLastMount
 *   OWNER/NAME/covered-HASH the release's files below a mount
 * (node/platform/runtime/layer/volume/hidden.c) OWNER/NAME/borrowed     a release command has
 * merged (node/platform/runtime/keeper/fs/volume_loan.h) .trash/                 removed volumes,
 * and other deleted data (node/platform/runtime/trash/store.h)
 *
 * The lock on `disk` is that of its loop device: it ends with the last process of its VMs.
 * volumes.sh does what takes long.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_VOLUME_VOLUME_H
#define FLY_NODE_RUNTIME_AGENT_VOLUME_VOLUME_H

#include "fly/v1/edge.pb-c.h"
#include "fly/v1/trash.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/trash/store.h"
#include "proto/model/mounts.h"

/* In a directory that an import has made, until there is a `disk`. */
#define VOLUME_IMPORTING "importing"

#define VOLUME_NO_TRASH_FOR_REPLACED                                                               \
    "the host cannot keep the present data in its trash: free disk space there, or add --purge"

enum {
    VOLUME_PATH_SIZE = FLY_SUBJECT_SIZE + VOLUME_NAME_SIZE + 64, /* below `volumes` */
    VOLUME_USERS_MAX = 32,                                       /* that a reply names */
    VOLUME_FAILED_SIZE = 200,
    VOLUME_NUMBER_SIZE = 24,
};

/* --- script.c --- */

/* Starts volumes.sh with the verb, the volume's directory and up to four more arguments, which end
 * with NULL. `stream` becomes its stdin and stdout; -1: none. False: errno. */
bool volume_script_run(struct agent *a, struct child_run *child, const char *verb,
                       const char *directory, const char *const *more, const char *words,
                       int stream);
/* The first line of what the script said, without its prefix. */
void volume_script_error(char *words, char out[static VOLUME_FAILED_SIZE]);

/* --- attachments.c --- */

/* Calls `see` for each VM that has the volume, running or not, until it returns false. */
typedef bool volume_see_user(void *user, const struct volume_holder *holder);
void volume_each_user(struct agent *a, const char *owner, const char *name, volume_see_user *see,
                      void *user);
/* The same for the VMs that were destroyed, and may still have it mounted. */
void volume_each_leaver(struct agent *a, const char *owner, const char *name, volume_see_user *see,
                        void *user);
/* Opens the volume's directory, and creates it within the user's limit. */
enum fly_status volume_open(struct agent *a, const char *owner, const char *name,
                            struct folder *out, struct fly_error *error);

/* --- witness.c --- */

void volume_witness_add(const struct agent *a, const char *owner, const char *name);
void volume_witness_drop(const struct agent *a, const char *owner, const char *name);

/* --- release.c --- */

/* Makes the keepers of stopped VMs unmount the volume. FAILED_PRECONDITION: a VM runs, and nothing
 * was done. */
enum fly_status volume_release(struct agent *a, const char *owner, const char *name,
                               struct fly_error *error);

/* The keepers that may have a volume mounted. */
struct volume_keepers {
    uint32_t running;
    uint32_t idle;    /* their VM has stopped */
    uint32_t leaving; /* their VM was destroyed */
};
struct volume_keepers volume_count_keepers(struct agent *a, const char *owner, const char *name);

/* --- inventory.c --- */

/* `pb` points into the struct, so it must not move. */
struct volume {
    Fly__V1__HostVolume pb;
    char owner[FLY_SUBJECT_SIZE];
    char name[VOLUME_NAME_SIZE];
    uint64_t stored_bytes;       /* the space that a copy may need */
    struct volume_holder holder; /* one of its VMs; all zero: none */
    char users[VOLUME_USERS_MAX][VMID_TEXT_SIZE];
    char *user_pointers[VOLUME_USERS_MAX];
    char failed[VOLUME_FAILED_SIZE];
    Fly__V1__VolumeSnapshot snapshots[VOLUMES_SNAPSHOTS_MAX];
    Fly__V1__VolumeSnapshot *snapshot_pointers[VOLUMES_SNAPSHOTS_MAX];
};

/* A change that volumes.sh is making. */
struct volume_change {
    struct fly_list link;
    struct agent *agent;
    struct child_run child;
    char owner[FLY_SUBJECT_SIZE];
    char name[VOLUME_NAME_SIZE];
    char trash_id[TRASH_ID_SIZE]; /* of the entry that a removal fills; "": none */
    bool purges;
};

/* False: it does not exist, or a name is invalid. */
bool volume_read(struct agent *a, const char *owner, const char *name, struct volume *out);
bool volume_has_snapshot(const struct volume *v, uint32_t number);
/* Answers with this volume, or with none for NULL. */
void volume_tell(struct agent *a, struct volume *v, uint64_t ticket);
/* Answers with a page of the volumes of `owner`, or with "" of all users. The first `cursor` is 0;
 * an answer with `comes` has the next one in `have`. */
void volume_tell_page(struct agent *a, const char *owner, uint64_t cursor, uint64_t ticket);

/* --- usage.c --- */

/* Measures the volumes regularly from now on, if they are on btrfs. */
void volume_usage_watch(struct agent *a, const char *tool);
/* The bytes that the image with this inode took at the last measurement; 0: unknown. */
uint64_t volume_usage_of(const struct agent *a, uint64_t inode);
void volume_usage_close(struct agent *a);

/* --- ../trash/volumes.c --- */

/* Creates the pending entry into which volumes.sh moves the volume. False: it cannot. */
bool trash_begin_volume(struct agent *a, const struct volume *v, char id[static TRASH_ID_SIZE]);
/* False: the disk is so full that a new entry would be evicted at once (../trash/upkeep.c). */
bool trash_has_room(struct agent *a);
/* The script has ended, and may not have moved the volume. */
void trash_end_volume(struct agent *a, const char *id);

/* Deletes all but the newest `count` automatic snapshots of a volume. */
void trash_limit_upgrades(struct agent *a, const char *owner, const char *name, size_t count);

/* --- upgrades.c --- */

/* TRASH_ACTION_SNAPSHOT. */
void volume_upgrade_answer(struct agent *a, const Fly__V1__TrashQuestion *q, uint64_t ticket);
/* Their scripts continue. */
void volume_upgrades_close(struct agent *a);

/* --- transfers.c --- */

/* `question` is a packed fly.v1.AgentTransferRequest. */
void volume_transfer_answer(struct agent *a, struct fly_bytes question, uint64_t ticket);
/* Interrupts all transfers. */
void volume_transfers_close(struct agent *a);

#endif
