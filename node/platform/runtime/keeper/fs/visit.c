#include "node/platform/runtime/keeper/fs/visit.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/app_share.h"
#include "node/platform/runtime/keeper/fs/disk.h"
#include "node/platform/runtime/keeper/fs/views.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/fs/volume_links.h"
#include "proto/base/check.h"

enum { TEXT_SIZE = 32, TRIES_MAX = 500, AGAIN_MS = 10 };

/* The kernel unmounts a disk a moment after its last process has ended. False: errno. */
static bool mount_privately(void)
{
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0) {
        return false;
    }
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        if (access("disk", F_OK) != 0 || disk_mount_read_only("disk", "data")) {
            return true;
        }
        if (errno != EAGAIN && errno != EBUSY) {
            return false;
        }
        (void)poll(NULL, 0, AGAIN_MS);
    }
    errno = EAGAIN;
    return false;
}

static void add(json_t *list, const char *key, const char *value)
{
    char text[PATH_MAX];

    if (value != NULL) {
        (void)snprintf(text, sizeof text, "%s%s", key, value);
        (void)json_array_append_new(list, json_string_nocheck(text));
    }
}

static void add_linked_files(json_t *list, const struct vm *vm)
{
    struct volume_link link = {0};

    while (access(VOLUME_LINKS_FAILED, F_OK) != 0 && volume_links_next(vm, &link)) {
        add(list, "linked=", link.is_read_only ? NULL : link.file);
    }
}

static void add_places(json_t *list, const struct vm *vm)
{
    const json_t *const mounts[] = {vm->volumes, vm->container.host_paths, vm->container.tmpfs};
    struct volume_link link = {0};

    for (size_t k = 0; k < FLY_ARRAY_COUNT(mounts); k++) {
        for (size_t i = 0; i < json_array_size(mounts[k]); i++) {
            add(list,
                "mount=", json_string_value(json_object_get(json_array_get(mounts[k], i), "path")));
        }
    }
    while (volume_links_next(vm, &link)) {
        add(list, "link=", link.file);
    }
    add(list, "root=", vm->layers == NULL ? "/app" : "/var/www/html");
    add(list, "root=", vm->layers != NULL && strlen(vm->image_start) > 1 ? vm->image_start : NULL);
}

static void add_facts(json_t *list, const struct vm *vm)
{
    const json_t *disposable = json_object_get(vm->json, "disposable");
    FILE *kept = fopen(VOLUME_KEPT, "re");
    char line[PATH_MAX / 2];

    (void)json_array_append_new(list, json_sprintf("%u", vm->ids));
    add(list, "", vm->layers != NULL ? "image" : app_share_is_chosen(vm) ? "shared" : "plain");
    add(list, "layer=", vm->layers == NULL ? vm->folder : NULL);
    for (size_t i = 0; i < json_array_size(vm->layers); i++) {
        add(list, "layer=", json_string_value(json_array_get(vm->layers, i)));
    }
    add_places(list, vm);
    for (size_t i = 0; i < json_array_size(disposable); i++) {
        add(list, "disposable=", json_string_value(json_array_get(disposable, i)));
    }
    while (kept != NULL && fgets(line, sizeof line, kept) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        add(list, "kept=", line[0] == '/' ? line : NULL);
    }
    if (kept != NULL) {
        (void)fclose(kept);
    }
}

void visit_disk(const struct vm *vm, pid_t keeper, char *const *argv)
{
    char directory[TEXT_SIZE];

    if (keeper == 0 && !mount_privately()) {
        return;
    }
    json_t *list = json_array();
    for (size_t i = 0; argv[i] != NULL; i++) {
        add(list, "", argv[i]);
    }
    add_facts(list, vm);
    if (keeper != 0) {
        add_linked_files(list, vm);
    } else if (views_mount(vm)) {
        add(list, "merged=", VIEWS_MERGED);
        add(list, "released=", VIEWS_RELEASED);
    }
    const char **all = (const char **)calloc(json_array_size(list) + 1, sizeof *all);
    FLY_CHECK(all != NULL);
    for (size_t i = 0; i < json_array_size(list); i++) {
        all[i] = json_string_value(json_array_get(list, i));
    }
    (void)snprintf(directory, sizeof directory, "/proc/%d/cwd", (int)keeper);
    if (keeper == 0 || chdir(directory) == 0) {
        (void)execvp(argv[0], (char *const *)all);
    }
    const int cause = errno;
    free((void *)all);
    json_decref(list);
    errno = cause;
}
