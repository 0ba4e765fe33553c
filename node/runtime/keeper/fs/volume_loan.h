/*
 * volume_loan - undoes the merge of a release command that has failed. Shell.
 *
 * The command needs its own release's files in a kept directory, such as new migrations beside a
 * database, while the previous replica still runs there. Such a volume is "borrowed" in vm.json.
 * The command's keeper locks a file beside the volume, and deletes it after a success. A replica's
 * keeper that finds the file unlocked merges its own release again.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_LOAN_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_LOAN_H

#include "node/runtime/keeper/fs/volume_mounts.h"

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

/* When the volumes are ready. `image_root` is the mount of the VM's image, if it has one. */
void volume_loan_begin(struct volume_loan *loan, const struct vm *vm,
                       const struct volume_mounts *mounts, const char *image_root);
/* When the program has ended. */
void volume_loan_finish(struct volume_loan *loan, bool has_succeeded);
/* Before the volumes are unmounted. */
void volume_loan_stop(struct volume_loan *loan);

#endif
