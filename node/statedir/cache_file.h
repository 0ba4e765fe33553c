/*
 * cache_file - a file in the state directory that a thread keeps current, so that the node's loop
 * never waits for the disk. Only the latest content is written. If a write fails, the outdated file
 * is removed and the write is retried. Shell.
 */
#ifndef FLY_NODE_STATEDIR_CACHE_FILE_H
#define FLY_NODE_STATEDIR_CACHE_FILE_H

#include "proto/base/bytes.h"

struct cache_file;

/* `name` must live as long as the process. NULL: no thread could be started. */
struct cache_file *cache_file_create(const char *dir, const char *name);
/* Copies the content. Empty content removes the file. */
void cache_file_set(struct cache_file *f, struct fly_bytes content);
/* Waits up to 2 s for the last write, then abandons the thread. NULL is fine. */
void cache_file_destroy(struct cache_file *f);

#endif
