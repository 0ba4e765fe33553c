/*
 * mounts - the rules for a workload's volumes and file mounts, and for the names of volumes. Pure.
 */
#ifndef FLY_PROTO_MODEL_MOUNTS_H
#define FLY_PROTO_MODEL_MOUNTS_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/status.h"

enum {
    MOUNTS_FILES_MAX = 256,
    VOLUME_NAME_SIZE = 64,
};

/* 1 to 63 letters, digits, '_', '.' and '-'. The first is neither '_' nor '.'. */
bool volume_name_ok(const char *name);
/* The volume name that stands for any text. A valid name stays as it is. Other text keeps its
 * readable beginning and gets a hash, so different texts have different names. */
void volume_name_from(const char *text, char out[static VOLUME_NAME_SIZE]);

/* INVALID_ARGUMENT says what to change. UNIMPLEMENTED: a file mount is of a newer version. */
enum fly_status mounts_check(const Fly__V1__Workload *w, struct fly_error *error);
/* Whether Workload.folder is the source of mounts. It is then not mounted at /app. */
bool mounts_use_folder(const Fly__V1__Workload *w);

enum { MOUNTS_LINKED_FILES_MAX = 128, MOUNTS_DISPOSABLE_MAX = 32 };

/* Whether it is a printable absolute path other than /, without ".", ".." or a trailing slash. */
bool mounts_path_ok(const char *path);

#endif
