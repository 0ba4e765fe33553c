/*
 * file_copy - copies a file with its database journals between a VM's disk and a volume. Shell.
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
    /* The ID of the VM's user 0 in each directory. That of a volume is 0. */
    uint32_t from_ids, to_ids;
};

/* Changes whenever the file or one of its journals does. */
uint64_t file_copy_version(int directory, const char *name);
/* Replaces the earlier copy atomically. False: errno; EAGAIN: the file has changed meanwhile. */
bool file_copy_run(const struct file_copy *copy);
void file_copy_delete_journals(int directory, const char *name);

#endif
