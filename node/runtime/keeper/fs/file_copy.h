/*
 * file_copy - copies a file with its database journals from a VM's disk into a volume. Shell.
 *
 * The VM may change both directories meanwhile, so no function follows a symbolic link.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_FILE_COPY_H
#define FLY_NODE_RUNTIME_KEEPER_FS_FILE_COPY_H

#include <stdbool.h>
#include <stdint.h>

struct file_copy {
    int from, to;     /* directories */
    const char *name; /* in both */
    uint32_t ids; /* the host's ID of the VM's user 0; a volume has the IDs as the VM sees them */
};

/* Whether a size or a modification time differs between the directories. */
bool file_copy_is_outdated(const struct file_copy *copy);
/* Replaces the earlier copy atomically. False: errno; EAGAIN: the file has changed meanwhile. */
bool file_copy_run(const struct file_copy *copy);
void file_copy_delete_journals(int directory, const char *name);

#endif
