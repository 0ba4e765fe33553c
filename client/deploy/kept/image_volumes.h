/*
 * image_volumes - the volumes that an app gets for the VOLUME paths of its image, without an
 * option.
 *
 * Outside Compose projects, only these volumes have `fill`.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_IMAGE_VOLUMES_H
#define FLY_CLIENT_DEPLOY_KEPT_IMAGE_VOLUMES_H

#include "client/workload/program.h"
#include "proto/model/mounts.h"

/* A sorted set of absolute paths. It borrows them. */
struct image_paths {
    char *list[WORKLOAD_VOLUMES_MAX];
    size_t count;
};

/* Writes the absolute path without empty and "." components. `out` needs strlen(path) + 2 bytes. */
void image_path_clean(const char *path, char *out);
/* Does nothing if the set is full. */
void image_paths_add(struct image_paths *paths, char *path);
bool image_paths_have(const struct image_paths *paths, const char *path);

/* `process` is empty for the main process, whose name may change. */
void image_volume_name(const char *app, const char *process, const char *path,
                       char out[static VOLUME_NAME_SIZE]);
bool image_volume_is(const Fly__V1__Workload *w, const Fly__V1__Volume *volume);
/* Whether the workload could mount a volume there, and the path is meant for lasting data. */
bool image_volume_suits(const Fly__V1__Workload *w, const char *path);
/* The volume at the path, or else one above it; NULL: the path is on the replica's own disk. */
const Fly__V1__Volume *image_volume_covering(const Fly__V1__Workload *w, const char *path);

/* Both make `room` the workload's list of volumes, and leave the previous list unchanged. */
void image_volumes_drop(Fly__V1__Workload *w, Fly__V1__Volume *room[static WORKLOAD_VOLUMES_MAX]);
/* `name` and `path` of the volume are set. Does nothing if the list is full. */
void image_volumes_add(Fly__V1__Workload *w, Fly__V1__Volume *room[static WORKLOAD_VOLUMES_MAX],
                       Fly__V1__Volume *volume);

#endif
