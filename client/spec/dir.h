/*
 * dir - a folder of this machine that a VM is to have: what `launch --dir` packs for the host that
 * lacks it (proto/model/archive.h).
 */
#ifndef FLY_CLIENT_DIR_H
#define FLY_CLIENT_DIR_H

#include <stdint.h>
#include <stdio.h>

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

#endif
