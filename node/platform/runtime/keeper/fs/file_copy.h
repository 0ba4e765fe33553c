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
    int from, to; /* directories */
    const char *name;
    /* The ID of the VM's user 0 in each directory. That of a volume is 0. */
    uint32_t from_ids, to_ids;
};

/* Changes whenever the file or one of its journals does. */
uint64_t file_copy_version(int directory, const char *name);
/* The latest change time of the file and its journals, in nanoseconds; 0: there is no such file. */
int64_t file_copy_changed_ns(int directory, const char *name);
/* Whether it is a regular file without a journal. */
bool file_copy_is_single(int directory, const char *name);
/* Whether both files have the same contents, and neither has a journal. */
bool file_copy_is_equal(int directory, const char *name, const char *other);
/* Stores the copy under the name `temporary`. False: errno; EAGAIN: the file has changed meanwhile.
 */
bool file_copy_run(const struct file_copy *copy, const char *temporary);
/* Replaces the file `name` atomically and durably. False: errno. */
bool file_copy_commit(int directory, const char *temporary, const char *name);
/* Gives the file and its journals a second name. False: errno. */
bool file_copy_link(int directory, const char *name, const char *second);
void file_copy_delete(int directory, const char *name);
void file_copy_delete_journals(int directory, const char *name);

#endif
