/*
 * unpack - an archive (proto/model/archive.h) becomes files in a fresh folder while it comes, and
 * nowhere else. Shell.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_UNPACK_H
#define FLY_NODE_RUNTIME_AGENT_UNPACK_H

#include <stdio.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/archive.h"

#define UNPACK_INDEX ".index"

/* Caller's memory. */
struct unpack {
    struct archive_reader reader;
    int at;      /* the folder that is being filled; -1: none */
    int file;    /* -1: none */
    FILE *index; /* the entries so far, in a file without a name; NULL: the file system has none */
};

/* Into the empty folder `fd`, which stays the caller's. False: errno. `unpack_end` in every case.
 */
bool unpack_begin(struct unpack *u, int fd);
/* The bytes that follow those before. Nothing may come after an error. */
enum fly_status unpack_take(struct unpack *u, struct fly_bytes bytes, struct fly_error *error);
/* Stores the archive without the contents of its files as `name` in `dir`. False: errno. */
bool unpack_keep_index(struct unpack *u, int dir, const char *name);
/* Appends an entry to such an index. `target` is that of a link. False: errno. */
bool unpack_index_put(FILE *index, enum archive_kind kind, const char *name, uint64_t size,
                      const char *target);
void unpack_end(struct unpack *u);

#endif
