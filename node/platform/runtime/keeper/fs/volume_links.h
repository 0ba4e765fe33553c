/*
 * volume_links - keeps single files among a release's code in a volume, for the member
 * "linked_files" of a volume in vm.json. Shell.
 *
 * Each file is a symbolic link into the volume. Unlike a mounted file, a link leads SQLite to put
 * its journal into the volume, and lets a program save by renaming a new file over the old one.
 * That new file is on the VM's own disk, so the keeper copies it into the volume after each change,
 * and restores the link when the program has ended, or when another VM has changed the volume's
 * file. A script always gets a copy. All functions run in the keeper's directory.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_LINKS_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_LINKS_H

#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/fs/volume_mounts.h"

/* Exists while the last copy has failed. */
#define VOLUME_LINKS_FAILED "links-failed"

/* Zero at first. */
struct volume_links {
    const struct vm *vm;
    const struct volume_mounts *mounts;
    const char *overlay;
};

struct volume_link {
    const char *file;     /* in the VM */
    const json_t *volume; /* its entry in vm.json */
    bool is_read_only;
    size_t volume_index, file_index; /* of the next link */
};

/* Iterates over the linked files. *link begins as zero. False: there are no more. */
bool volume_links_next(const struct vm *vm, struct volume_link *link);
/* Before each start. `overlay` is the mount of the image, or of the app's directory; NULL: the VM
 * has neither. */
enum fly_status volume_links_make(struct volume_links *links, const struct vm *vm,
                                  const struct volume_mounts *mounts, const char *overlay,
                                  struct fly_error *error);
/* The last step before a start. */
void volume_links_copy_scripts(const struct volume_links *links);
/* The directory of the volume that has the file. -1: errno. */
int volume_links_open_volume(const struct volume_links *links, const struct volume_link *link);
/* Makes the inotify(7) instance report the next save in each directory of the files. */
void volume_links_watch(const struct volume_links *links, int inotify);
/* Whether the VM's or the volume's version of a file must follow the other. */
bool volume_links_have_outdated_copy(const struct volume_links *links);
bool volume_links_have_deleted_marker(const struct volume_links *links);

/* Both write to the volumes (link_saver.h), and return 0 or an errno as in file_copy_run. */
int volume_links_update_copies(const struct volume_links *links);
/* No program may be running. A file that cannot be copied stays in the place of its link. */
int volume_links_move_replacements(const struct volume_links *links);

#endif
