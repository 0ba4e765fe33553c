/*
 * history_files - 90 days of a slice's events, in files of its node
 * (proto/events/history_blocks.h).
 *
 *   history/INCARNATION-FIRST      both in hex; "FLYHIST1", then blocks
 *
 * A file is written by one process only, for a day or until it has a megabyte. These calls wait for
 * the disk, so they are not the loop's. Shell.
 */
#ifndef FLY_NODE_SLICE_HISTORY_HISTORY_FILES_H
#define FLY_NODE_SLICE_HISTORY_HISTORY_FILES_H

#include <limits.h>

#include "proto/events/history_blocks.h"

enum {
    HISTORY_DAYS = 90,
    HISTORY_FILE_BYTES = 1 << 20,
    HISTORY_FILES_MAX = 4096,
    HISTORY_PIECE_BYTES = 256 << 10,
};

#define HISTORY_BYTES_MAX (UINT64_C(1) << 30)

/* The file that is being written; all zero: none. */
struct history_writer {
    char path[PATH_MAX];
    uint64_t incarnation;
    size_t size;
    int64_t begun_s;
};

/* Seals blocks of at most HISTORY_FILE_BYTES, the first of which begins at `first`, and makes them
 * durable. With each new file those go that are too old, or too much. False: errno. */
bool history_files_append(struct history_writer *w, const char *dir, uint64_t incarnation,
                          uint64_t first, uint8_t *blocks, size_t size);
/* The newest blocks that begin at `upto` or before, at most HISTORY_PIECE_BYTES, the caller's to
 * free; *last is the last event in them. NULL: there is none. */
uint8_t *history_files_read(const char *dir, uint64_t incarnation, uint64_t upto, size_t *size,
                            uint64_t *last);

#endif
