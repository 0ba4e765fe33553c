#include "client/deploy/kept/image_volumes.h"

#include <stdio.h>
#include <string.h>

#include "proto/model/app/app_volumes.h"

void image_path_clean(const char *path, char *out)
{
    size_t size = 0;

    for (const char *at = path; *at != '\0'; at += *at == '/') {
        const size_t length = strcspn(at, "/");
        if (length > 1 || (length == 1 && at[0] != '.')) {
            out[size++] = '/';
            memcpy(out + size, at, length);
            size += length;
        }
        at += length;
    }
    out[size] = '\0';
}

void image_paths_add(struct image_paths *paths, char *path)
{
    if (paths->count == WORKLOAD_VOLUMES_MAX || image_paths_have(paths, path)) {
        return;
    }
    size_t at = paths->count++;
    for (; at > 0 && strcmp(paths->list[at - 1], path) > 0; at--) {
        paths->list[at] = paths->list[at - 1];
    }
    paths->list[at] = path;
}

bool image_paths_have(const struct image_paths *paths, const char *path)
{
    for (size_t i = 0; i < paths->count; i++) {
        if (strcmp(paths->list[i], path) == 0) {
            return true;
        }
    }
    return false;
}

void image_volume_name(const char *app, const char *process, const char *path,
                       char out[static VOLUME_NAME_SIZE])
{
    char text[2 * FLY_NAME_SIZE + WORKLOAD_PATH_MAX + 2];

    (void)snprintf(text, sizeof text, "%s%s%s%s", app, process[0] != '\0' ? "_" : "", process,
                   path);
    volume_name_from(text, out);
}

bool image_volume_is(const Fly__V1__Workload *w, const Fly__V1__Volume *volume)
{
    return volume->fill && w->service == NULL && w->image != NULL;
}

static bool is_within(const char *path, const char *directory)
{
    const size_t size = strlen(directory);

    return strncmp(path, directory, size) == 0 && (path[size] == '\0' || path[size] == '/');
}

bool image_volume_suits(const Fly__V1__Workload *w, const char *path)
{
    Fly__V1__Volume volume = FLY__V1__VOLUME__INIT;
    Fly__V1__Volume *list[] = {&volume};
    Fly__V1__Workload trial = *w;
    struct fly_error ignored;

    volume.name = (char *)(uintptr_t) "trial";
    volume.path = (char *)(uintptr_t)path;
    trial.volumes = list;
    trial.n_volumes = 1;
    return strcmp(path, "/tmp") != 0 && !is_within(path, "/run") && !is_within(path, "/var/run") &&
           mounts_check(&trial, &ignored) == FLY_OK &&
           app_volumes_check(&trial, &ignored) == FLY_OK;
}

const Fly__V1__Volume *image_volume_covering(const Fly__V1__Workload *w, const char *path)
{
    const Fly__V1__Volume *found = NULL;

    for (size_t i = 0; i < w->n_volumes; i++) {
        const Fly__V1__Volume *v = w->volumes[i];
        if (is_within(path, v->path) && (found == NULL || strlen(v->path) > strlen(found->path))) {
            found = v;
        }
    }
    return found;
}

void image_volumes_drop(Fly__V1__Workload *w, Fly__V1__Volume *room[static WORKLOAD_VOLUMES_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < w->n_volumes && count < WORKLOAD_VOLUMES_MAX; i++) {
        if (!image_volume_is(w, w->volumes[i])) {
            room[count++] = w->volumes[i];
        }
    }
    w->volumes = room;
    w->n_volumes = count;
}

void image_volumes_add(Fly__V1__Workload *w, Fly__V1__Volume *room[static WORKLOAD_VOLUMES_MAX],
                       Fly__V1__Volume *volume)
{
    size_t at = w->n_volumes;

    if (at >= WORKLOAD_VOLUMES_MAX) {
        return;
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        room[i] = w->volumes[i];
    }
    for (; at > 0 && strcmp(room[at - 1]->path, volume->path) > 0; at--) {
        room[at] = room[at - 1];
    }
    volume->fill = volume->thin = true;
    room[at] = volume;
    w->volumes = room;
    w->n_volumes++;
}
