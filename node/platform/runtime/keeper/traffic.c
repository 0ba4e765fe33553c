#include "node/platform/runtime/keeper/traffic.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/volume.h"

enum { NAME_SIZE = 64 };

static const char *mark_of(const struct vm *vm, const char *image, char out[static PATH_MAX])
{
    char name[NAME_SIZE];

    (void)snprintf(name, sizeof name, VOLUME_SERVED "%.32s", vm->id);
    return volume_beside(image, name, out);
}

static void sync_directory(const char *image)
{
    char path[PATH_MAX];
    const int fd = open(volume_beside(image, ".", path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd >= 0) {
        (void)fsync(fd);
        (void)close(fd);
    }
}

void traffic_begin(struct traffic *t, const struct vm *vm, const struct volume_mounts *volumes)
{
    const bool was_marked = t->marked;
    char unserved[PATH_MAX];
    char mark[PATH_MAX];

    for (size_t i = 0; i < volumes->count; i++) {
        const char *image = volumes->list[i].image;
        if (access(volume_beside(image, VOLUME_UNSERVED, unserved), F_OK) != 0) {
            continue;
        }
        const int fd =
            open(mark_of(vm, image, mark), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd >= 0) {
            (void)close(fd);
            t->marked = true;
        } else if (errno == EEXIST) {
            t->inherited = t->inherited || !was_marked;
        } else { /* a full disk still allows this */
            (void)unlink(unserved);
        }
        sync_directory(image);
    }
}

void traffic_end(struct traffic *t, const struct vm *vm, const struct inside *inside)
{
    char mark[PATH_MAX];

    if (!t->marked || t->inherited || inside->on_host || inside->gate->used) {
        return;
    }
    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        const json_t *entry = json_array_get(vm->volumes, i);
        if (json_object_get(entry, "project") == NULL) {
            (void)unlink(mark_of(vm, json_string_value(json_object_get(entry, "source")), mark));
        }
    }
    t->marked = false;
}
