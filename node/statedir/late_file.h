/*
 * late_file - a file of the state folder that is written beside the loop, which never waits for a
 * disk (DESIGN 8): a thread of its own takes the latest bytes. It begins with the first ones.
 *
 * What is handed over while a write is under way goes with the next one; a failed write is tried
 * again. Shell.
 */
#ifndef FLY_NODE_STATEDIR_LATE_FILE_H
#define FLY_NODE_STATEDIR_LATE_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "node/statedir/folder.h"

struct late_file;

enum { LATE_FILE_AGAIN_S = 1 };

/* Borrows both until destroy. */
struct late_file *late_file_create(const struct folder *folder, const char *name);
/* `bytes` is malloc's and the file's from now on. Versions grow. */
void late_file_put(struct late_file *f, void *bytes, size_t size, uint64_t version);
/* The version that is on the disk; 0: none of this process. Nearly free. */
uint64_t late_file_durable(const struct late_file *f);
/* Writes what was handed over, once, and ends the thread. NULL is fine. */
void late_file_destroy(struct late_file *f);

#endif
