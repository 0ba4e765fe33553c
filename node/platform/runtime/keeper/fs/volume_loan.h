/*
 * volume_loan - undoes the merge of a release command whose release does not go live. Shell.
 *
 * The command needs its own release's files in a kept directory, such as new migrations beside a
 * database, while the previous replica still runs there. Such a volume is "borrowed" in vm.json.
 * The command's keeper locks an empty file beside the volume, and gives it a size after a success.
 * A replica's keeper that finds the file unlocked merges its own release again: at once after a
 * failure, and otherwise if the rollout has not stopped the replica within a minute.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_LOAN_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_LOAN_H

#include "node/platform/runtime/keeper/fs/volume_mounts.h"

struct kept_directory;

/* Zero at first. */
struct volume_loan {
    const struct vm *vm;
    const struct volume_mounts *mounts;
    const char *image_root;
    struct kept_directory *list;
    size_t count;
    const struct kept_directory *merging; /* or NULL */
    struct volume_setup setup;
    struct loop_timer check;
};

/* Whether the VM is a release command beside a replica. */
bool volume_loan_borrows(const struct vm *vm);
/* Before the merges of such a VM, and after those of any other. Further calls do nothing.
 * `image_root` is the mount of the VM's image, if it has one. */
void volume_loan_begin(struct volume_loan *loan, const struct vm *vm,
                       const struct volume_mounts *mounts, const char *image_root);
/* When the program has ended. */
void volume_loan_finish(struct volume_loan *loan, bool has_succeeded);
/* Before the volumes are unmounted. */
void volume_loan_stop(struct volume_loan *loan);

#endif
