/*
 * dir - a folder of this machine that a VM is to have: what `launch --dir` packs for the host that
 * lacks it (proto/model/archive.h).
 */
#ifndef FLY_CLIENT_WORKLOAD_DIR_H
#define FLY_CLIENT_WORKLOAD_DIR_H

#include <fts.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum { DIR_DIGEST_SIZE = 32 };

struct context;

struct dir {
    const char *path;              /* as it was written */
    const char *const *without;    /* folders at its top that stay here, up to a NULL; NULL: none */
    const char *with;              /* another folder, what is in which goes along; NULL: none */
    const struct context *context; /* the source's ignore patterns; NULL: none */
    FILE *archive; /* without a name; the process's end removes it. NULL: not packed */
    uint64_t size;
    uint8_t digest[DIR_DIGEST_SIZE];
};

/* Packs dir->path, without what is named .git. INVALID_ARGUMENT names the file that cannot be sent;
 * UNAVAILABLE: one cannot be read, or there is no room for the archive. */
enum fly_status dir_pack(struct dir *dir, struct fly_error *error);

/* One entry at the top of an archive. */
struct dir_part {
    const char *name;
    const char *path;    /* of a file or directory; NULL: `content` */
    json_t *withheld;    /* below `path`, as in struct context; may be NULL */
    const char *content; /* of a file; NULL: an empty directory */
    size_t content_size; /* 0: `content` ends with a NUL */
    const char *inner;   /* not NULL: the entry is a directory with only the file, by this name */
    const char *extra_name; /* not NULL: the directory also has this file, with the bytes `extra` */
    struct fly_bytes extra;
};

/* False for special files, and for symlinks that point outside the directory that is walked. */
bool dir_can_hold(const FTSENT *entry);
/* Like dir_pack, but leaves out what the archive cannot hold. Ignores dir's own paths. */
enum fly_status dir_pack_parts(struct dir *dir, const struct dir_part *parts, size_t count,
                               struct fly_error *error);

#endif
