#include "node/platform/runtime/agent/last_mount.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/volume.h"
#include "proto/base/file.h"
#include "proto/model/mounts.h"

#define RECORD "last-mount"
#define RELEASE_COMMAND "release"

enum { RECORD_BYTES = 8 << 10 };

static char *text_of(const json_t *value)
{
    return (char *)(uintptr_t)(json_is_string(value) ? json_string_value(value) : "");
}

/* The record only serves advice, so a start does not wait for the disk. */
static void store(const char *image, const Fly__V1__VolumeLastMount *mount)
{
    uint8_t packed[RECORD_BYTES];
    char temporary[PATH_MAX];
    char path[PATH_MAX];

    if (fly__v1__volume_last_mount__get_packed_size(mount) >= sizeof packed) {
        return;
    }
    const size_t size = fly__v1__volume_last_mount__pack(mount, packed);
    const struct fly_replacement how = {.temporary = volume_beside(image, RECORD ".new", temporary),
                                        .mode = 0600,
                                        .durability = FILE_SYNC_NONE};
    (void)fly_file_replace(AT_FDCWD, volume_beside(image, RECORD, path), packed, size, &how);
}

static void record_volume(const json_t *entry, Fly__V1__VolumeLastMount mount, bool replaces)
{
    const char *image = text_of(json_object_get(entry, "source"));
    const json_t *files = json_object_get(entry, "linked_files");
    char *names[MOUNTS_LINKED_FILES_MAX];
    char directory[PATH_MAX] = "";
    char path[PATH_MAX];

    if (json_object_get(entry, "project") != NULL || json_object_get(entry, "subpath") != NULL ||
        (!replaces && access(volume_beside(image, RECORD, path), F_OK) == 0)) {
        return;
    }
    mount.path = text_of(json_object_get(entry, "path"));
    mount.linked_directory = directory;
    mount.linked_names = names;
    for (size_t i = 0; i < json_array_size(files) && i < MOUNTS_LINKED_FILES_MAX; i++) {
        char *file = text_of(json_array_get(files, i));
        char *slash = strrchr(file, '/');
        if (slash != NULL) {
            (void)snprintf(directory, sizeof directory, "%.*s/", (int)(slash - file), file);
            names[mount.n_linked_names++] = slash + 1;
        }
    }
    store(image, &mount);
}

void last_mount_record(const char *vm_file, const char *process, bool replaces)
{
    Fly__V1__VolumeLastMount mount = FLY__V1__VOLUME_LAST_MOUNT__INIT;
    json_t *vm = json_loads(vm_file, 0, NULL);
    const json_t *volumes = json_object_get(vm, "volumes");
    const json_t *service = json_object_get(json_object_get(vm, "service"), "process");
    char *slash = strchr(text_of(json_object_get(vm, "app")), '/');

    if (slash != NULL && (service != NULL || strcmp(process, RELEASE_COMMAND) != 0)) {
        mount.app = slash + 1;
        mount.process = service != NULL ? text_of(service) : (char *)(uintptr_t)process;
        for (size_t i = 0; i < json_array_size(volumes); i++) {
            record_volume(json_array_get(volumes, i), mount, replaces);
        }
    }
    json_decref(vm);
}

Fly__V1__VolumeLastMount *last_mount_read(struct agent *a, const char *owner, const char *name)
{
    char packed[RECORD_BYTES];
    char path[PATH_MAX];
    struct fly_error error;
    ssize_t size = 0;

    (void)snprintf(path, sizeof path, "%s/%s/" RECORD, owner, name);
    return folder_read(&a->volumes.dir, path, packed, sizeof packed, &size, &error) == FLY_OK &&
                   size > 0
               ? fly__v1__volume_last_mount__unpack(NULL, (size_t)size, (const uint8_t *)packed)
               : NULL;
}
