/*
 * late_file - a file in the state directory that a thread writes, so that the event loop never
 * waits for the disk (DESIGN 8).
 *
 * The thread writes only the latest content, with folder_write, and retries a failed write. Shell.
 */
#ifndef FLY_NODE_STATEDIR_LATE_FILE_H
#define FLY_NODE_STATEDIR_LATE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/statedir/folder.h"

struct late_file;

enum { LATE_FILE_AGAIN_S = 1, LATE_FILE_CLOSE_S = 2 };

/* The strings must live as long as the process. */
struct late_file_options {
    const char *name;
    const char *failure_event;  /* logged when writes begin to fail */
    const char *recovery_event; /* logged when they succeed again; may be NULL */
    bool is_cache;              /* empty content removes the file, and so does a failed write */
};

/* Borrows both until destroy. The thread starts with the first content. */
struct late_file *late_file_create(const struct folder *folder, const char *name);
/* For a file that must not delay a shutdown: destroy waits for at most LATE_FILE_CLOSE_S, and then
 * abandons the thread, which therefore has its own descriptor of `dir`. NULL: see errno. */
struct late_file *late_file_open(const char *dir, struct late_file_options options);
/* `bytes` is malloc's and the file's from now on. Versions grow. */
void late_file_put(struct late_file *f, void *bytes, size_t size, uint64_t version);
/* The version that is on the disk; 0: none of this process. Nearly free. */
uint64_t late_file_durable(const struct late_file *f);
/* Writes what was handed over, once, and ends the thread. NULL is fine. */
void late_file_destroy(struct late_file *f);

#endif
