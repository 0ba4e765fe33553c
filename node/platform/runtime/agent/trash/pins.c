#include "node/platform/runtime/agent/trash/pins.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/agent/trash/trash.h"
#include "node/platform/runtime/trash/store.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

void pins_add(struct workload_pins *pins, const struct fly_workload *digest)
{
    pins->digests = reallocarray(pins->digests, pins->count + 1, sizeof *digest);
    FLY_CHECK(pins->digests != NULL);
    pins->digests[pins->count++] = *digest;
}

bool pins_include(const struct workload_pins *pins, const struct fly_workload *digest)
{
    for (size_t i = 0; i < pins->count; i++) {
        if (memcmp(&pins->digests[i], digest, sizeof *digest) == 0) {
            return true;
        }
    }
    return false;
}

bool pins_read(int trash, const char *id, struct workload_pins *out)
{
    char path[TRASH_PATH_SIZE];
    const int fd = openat(trash, trash_path(id, TRASH_DATA, path), O_RDONLY | O_CLOEXEC);
    struct fly_workload digest;
    ssize_t size = 0;

    if (fd < 0) {
        return errno == ENOENT;
    }
    while ((size = read(fd, &digest, sizeof digest)) == sizeof digest) {
        pins_add(out, &digest);
    }
    (void)close(fd);
    return size >= 0;
}

bool pins_read_all(const struct agent *a, struct workload_pins *out)
{
    const int trash = trash_open(a->volumes.dir.fd, TRASH_DIRECTORY);

    if (trash < 0) {
        return errno == ENOENT || a->volumes.dir.fd < 0;
    }
    const struct trash_listing all = trash_list(trash);
    bool complete = all.complete;
    for (size_t i = 0; i < all.count; i++) {
        if (all.entries[i].state == TRASH_KEPT && strcmp(all.entries[i].kind, TRASH_APP) == 0) {
            complete = pins_read(trash, all.entries[i].id, out) && complete;
        }
    }
    free(all.entries);
    (void)close(trash);
    return complete;
}

void trash_each_held_release(struct agent *a, trash_see_release *see, void *user)
{
    const int trash = trash_open(a->volumes.dir.fd, TRASH_DIRECTORY);
    char path[TRASH_PATH_SIZE];

    if (trash < 0) {
        return;
    }
    const struct trash_listing all = trash_list(trash);
    for (size_t i = 0; i < all.count; i++) {
        const struct trash_entry *e = &all.entries[i];
        char text[FLY_NAME_SIZE + VOLUME_NUMBER_SIZE] = "";
        char *app = NULL;
        if (e->state != TRASH_KEPT || strcmp(e->kind, TRASH_UPGRADE) != 0) {
            continue;
        }
        (void)fly_file_read_text(trash, trash_path(e->id, PINS_RELEASE, path), FILE_FOLLOW, text,
                                 sizeof text);
        const unsigned long number = strtoul(text, &app, 10);
        if (number != 0 && app[0] == ' ') {
            see(user, e->owner, app + 1, (uint32_t)number);
        }
    }
    free(all.entries);
    (void)close(trash);
}
