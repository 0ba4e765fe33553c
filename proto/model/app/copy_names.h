/*
 * copy_names - the names of the volumes of an app's copy. Pure.
 */
#ifndef FLY_PROTO_MODEL_APP_COPY_NAMES_H
#define FLY_PROTO_MODEL_APP_COPY_NAMES_H

#include "proto/model/mounts.h"

struct copy_mount {
    const char *app;
    const char *copy;    /* the new name of the app */
    const char *process; /* that mounts the volume; may be empty */
    const char *path;    /* at which it does; may be empty */
};

/* The name that a deploy under the copy's name would give the volume. False: the volume's name does
 * not follow from its app's, or its origin cannot be told. */
bool copy_name_derive(const struct copy_mount *mount, const char *volume,
                      char out[static VOLUME_NAME_SIZE]);
/* A name for any other volume. It differs for different volumes, and from all derived names. */
void copy_name_invent(const char *copy, const char *volume, char out[static VOLUME_NAME_SIZE]);

#endif
