#include "proto/model/mounts.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/workload.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
#define INVALID(...) fly_error_set(error, FLY_INVALID_ARGUMENT, __VA_ARGS__)

enum { HASH_BYTES = 6, READABLE_MAX = VOLUME_NAME_SIZE - 2 - 2 * HASH_BYTES, ID_MAX = 65535 };

/* --- names --- */

bool volume_name_ok(const char *name)
{
    const size_t size = strspn(name, NAME_CHARACTERS);

    return size > 0 && size < VOLUME_NAME_SIZE && name[size] == '\0' && name[0] != '_' &&
           name[0] != '.';
}

void volume_name_from(const char *text, char out[static VOLUME_NAME_SIZE])
{
    uint8_t hash[crypto_generichash_BYTES];
    size_t size = 0;

    if (volume_name_ok(text)) {
        (void)snprintf(out, VOLUME_NAME_SIZE, "%s", text);
        return;
    }
    for (const char *at = text; *at != '\0' && size < READABLE_MAX; at++) {
        const bool allowed = strchr(NAME_CHARACTERS, *at) != NULL;
        if (size > 0 || (allowed && strchr("_.-", *at) == NULL)) {
            out[size++] = (char)(allowed ? *at : '-');
        }
    }
    if (size > 0) {
        out[size++] = '-';
    }
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
    fly_hex_encode(hash, HASH_BYTES, out + size);
}

/* --- paths --- */

/* Printable, with no empty, "." or ".." component. Stored workloads may have a trailing slash. */
static bool is_relative(const char *path)
{
    for (const char *at = path; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            return false;
        }
    }
    for (const char *at = path; *at != '\0'; at += *at == '/') {
        const size_t size = strcspn(at, "/");
        if (size <= 2 && strspn(at, ".") >= size) {
            return false;
        }
        at += size;
    }
    return path[0] != '\0' && strlen(path) <= WORKLOAD_PATH_MAX;
}

static bool is_source(const char *path)
{
    return strcmp(path, ".") == 0 || is_relative(path);
}

/* Every VM needs these directories. A container's /run belongs to its image. */
static bool is_target(const Fly__V1__Workload *w, const char *path)
{
    static const char *const taken[] = {"/proc", "/sys", "/dev", "/run"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(taken) - (w->container != NULL); i++) {
        const size_t size = strlen(taken[i]);
        if (strncmp(path, taken[i], size) == 0 && (path[size] == '/' || path[size] == '\0')) {
            return false;
        }
    }
    return path[0] == '/' && strlen(path) <= WORKLOAD_PATH_MAX && is_relative(path + 1);
}

static const char *target_rule(const Fly__V1__Workload *w)
{
    return w->container != NULL ? "an absolute path other than /, /dev, /proc or /sys"
                                : "an absolute path other than /, /dev, /proc, /run or /sys";
}

bool mounts_path_ok(const char *path)
{
    const size_t size = strlen(path);

    return path[0] == '/' && size <= WORKLOAD_PATH_MAX && path[size - 1] != '/' &&
           is_relative(path + 1);
}

static bool are_paths(char *const *paths, size_t count, size_t max)
{
    for (size_t i = 0; i < count; i++) {
        if (!mounts_path_ok(paths[i])) {
            return false;
        }
    }
    return count <= max;
}

/* --- workloads --- */

static enum fly_status check_volume(const Fly__V1__Workload *w, size_t index,
                                    struct fly_error *error)
{
    const Fly__V1__Volume *v = w->volumes[index];

    if (!volume_name_ok(v->name) || !is_target(w, v->path)) {
        return INVALID("invalid volume '%.64s' at '%.64s': the name must use letters, digits, _, . "
                       "and -, and the path must be %s",
                       v->name, v->path, target_rule(w));
    }
    if (v->size_bytes != 0 &&
        (v->size_bytes < WORKLOAD_DISK_MIN || v->size_bytes > WORKLOAD_DISK_MAX)) {
        return INVALID("the size of volume '%.64s' must be 10 MB to 10 TB", v->name);
    }
    if (v->subpath[0] != '\0' && !is_relative(v->subpath)) {
        return INVALID("the subpath '%.64s' of volume '%.64s' must be a relative path inside it",
                       v->subpath, v->name);
    }
    if (v->seed[0] != '\0' && !is_source(v->seed)) {
        return INVALID("the seed '%.64s' of volume '%.64s' must be a relative path in the project",
                       v->seed, v->name);
    }
    if (!are_paths(v->linked_files, v->n_linked_files, MOUNTS_LINKED_FILES_MAX)) {
        return INVALID("the linked files of volume '%.64s' must be at most %d absolute paths",
                       v->name, MOUNTS_LINKED_FILES_MAX);
    }
    for (size_t k = 0; k < index; k++) {
        const Fly__V1__Volume *other = w->volumes[k];
        const bool same_name = strcmp(other->name, v->name) == 0;
        if ((same_name && !(v->concurrent && other->concurrent)) ||
            strcmp(other->path, v->path) == 0) {
            return INVALID("volume '%.64s' at '%.64s': another volume has the same name or path",
                           v->name, v->path);
        }
        if (same_name && (other->size_bytes != v->size_bytes || other->thin != v->thin)) {
            return INVALID("volume '%.64s' is given twice with different sizes", v->name);
        }
    }
    return FLY_OK;
}

static enum fly_status check_file(const Fly__V1__Workload *w, size_t index, struct fly_error *error)
{
    const Fly__V1__FileMount *f = w->files[index];
    bool taken = false;

    if (f->base.n_unknown_fields != 0) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "a file mount uses a newer feature: upgrade this node");
    }
    if (!is_source(f->source) || !is_target(w, f->path)) {
        return INVALID("cannot mount '%.64s' at '%.64s': the source must be a relative path in the "
                       "project, and the target must be %s",
                       f->source, f->path, target_rule(w));
    }
    if (f->mode > 0777 || f->uid > ID_MAX || f->gid > ID_MAX) {
        return INVALID("the file at '%.64s' needs a mode up to 0777, and a uid and gid up to %d",
                       f->path, ID_MAX);
    }
    for (size_t k = 0; k < index; k++) {
        taken = taken || strcmp(w->files[k]->path, f->path) == 0;
    }
    for (size_t k = 0; k < w->n_volumes; k++) {
        taken = taken || strcmp(w->volumes[k]->path, f->path) == 0;
    }
    return taken ? INVALID("two mounts have the target '%.64s'", f->path) : FLY_OK;
}

enum fly_status mounts_check(const Fly__V1__Workload *w, struct fly_error *error)
{
    enum fly_status status = FLY_OK;

    if (w->owner[0] != '\0' && !fly_name_ok(w->owner)) {
        return INVALID("invalid volume owner '%.64s'", w->owner);
    }
    if (w->n_volumes > WORKLOAD_VOLUMES_MAX) {
        return INVALID("a VM can have at most %d volumes", WORKLOAD_VOLUMES_MAX);
    }
    if (w->n_files > MOUNTS_FILES_MAX) {
        return INVALID("a VM can have at most %d file mounts", MOUNTS_FILES_MAX);
    }
    if (!are_paths(w->disposable, w->n_disposable, MOUNTS_DISPOSABLE_MAX)) {
        return INVALID("the disposable paths must be at most %d absolute paths other than /",
                       MOUNTS_DISPOSABLE_MAX);
    }
    if (mounts_use_folder(w) && (w->image == NULL || w->folder.len == 0)) {
        return INVALID("mounts of project files need an image and an uploaded directory");
    }
    for (size_t i = 0; i < w->n_volumes && status == FLY_OK; i++) {
        status = check_volume(w, i, error);
    }
    for (size_t i = 0; i < w->n_files && status == FLY_OK; i++) {
        status = check_file(w, i, error);
    }
    return status;
}

bool mounts_use_folder(const Fly__V1__Workload *w)
{
    bool uses = w->n_files > 0;

    for (size_t i = 0; i < w->n_volumes; i++) {
        uses = uses || w->volumes[i]->seed[0] != '\0';
    }
    return uses;
}
