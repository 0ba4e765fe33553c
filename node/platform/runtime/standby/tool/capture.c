#include "node/platform/runtime/standby/tool/capture.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/standby/tool/hashes.h"
#include "node/platform/runtime/standby/tool/keepers.h"
#include "node/platform/runtime/standby/tool/qmp.h"
#include "node/platform/runtime/standby/tool/snapshot.h"
#include "proto/base/id.h"

enum { BUFFER_SIZE = 1 << 20, STAMP_GRANULARITY = 64 << 20 };

/* Returns the index of the working directory's volume. */
static size_t open_group(struct group *g)
{
    static char state_dir[PATH_MAX];
    char directory[PATH_MAX];
    char path[PATH_MAX];
    char name[LAYOUT_NAME_SIZE] = "";
    const int marker = open("standby", O_RDONLY | O_CLOEXEC);

    require(marker >= 0 && read(marker, name, sizeof name - 1) > 0 && fly_name_ok(name) &&
                realpath("../../..", state_dir) != NULL && realpath(".", directory) != NULL,
            "find the volume's group");
    (void)close(marker);
    tool_group_open(g, state_dir, name, false);
    for (size_t i = 0; g->copy->role == ROLE_PRIMARY && i < g->copy->n_volumes; i++) {
        if (strcmp(group_path(g, i, PLACE_LIVE, "", path), directory) == 0) {
            return i;
        }
    }
    fail("the volume is not the primary copy of its group");
}

static void copy_range(int target, uint64_t start, uint64_t end)
{
    static uint8_t buffer[BUFFER_SIZE];

    for (uint64_t at = start; at < end; at += sizeof buffer) {
        const size_t size = end - at < sizeof buffer ? end - at : sizeof buffer;
        snapshot_read(buffer, at, size);
        require_space(size);
        for (size_t done = 0; done < size; done += HASH_CHUNK) {
            const size_t part = size - done < HASH_CHUNK ? size - done : HASH_CHUNK;
            require(bytes_are_zero(buffer + done, part) ||
                        pwrite(target, buffer + done, part, (off_t)(at + done)) == (ssize_t)part,
                    "write the copy");
        }
    }
}

static uint64_t count_allocated(uint64_t size)
{
    uint64_t bytes = 0;

    for (uint64_t start = 0, end = 0; snapshot_next(SNAPSHOT_ALLOCATED, &start, &end, size);
         start = end) {
        bytes += end - start;
    }
    return bytes;
}

static void copy_volume(const struct group *g, size_t volume, uint64_t size, int target)
{
    require(ftruncate(target, (off_t)size) == 0, "write the copy");
    snapshot_select(g, volume);
    require_space(count_allocated(size)); /* before other volumes run out of space */
    snapshot_select(g, volume);           /* which rewinds the map */
    for (uint64_t start = 0, end = 0; snapshot_next(SNAPSHOT_ALLOCATED, &start, &end, size);
         start = end) {
        copy_range(target, start, end);
    }
}

void capture_run(const char *device)
{
    static const Fly__V1__StandbyAnswer done = FLY__V1__STANDBY_ANSWER__INIT;
    static struct snapshot_volume volumes[STANDBY_VOLUMES_MAX];
    static struct group g;
    struct stat info;
    const int target = open("new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    require(target >= 0 && stat(device, &info) == 0, "create the copy");
    const size_t volume = open_group(&g);
    snapshot_inspect(&g, 0, volumes);
    const uint64_t size = volumes[volume].size;
    const int mount = keepers_open_mount(&g, info.st_rdev);
    require(mount >= 0 && syncfs(mount) == 0 && ioctl(mount, FIFREEZE, 0) == 0,
            "freeze the file system");
    snapshot_take(&g, volumes, 0, 0);
    require(ioctl(mount, FITHAW, 0) == 0, "thaw the file system");
    (void)close(mount);
    copy_volume(&g, volume, size, target);
    snapshot_release();
    finish(&done);
}

/* --- for `flylayer volume moment` --- */

/* A dirty bitmap with a random name records whether the volume is written. The name is the stamp
 * until then. A new daemon has no such bitmap. */
static void put_stamp(size_t volume, uint64_t size)
{
    json_t *nodes =
        json_deep_copy(qmp_run("query-named-block-nodes", json_pack("{s:b}", "flat", true)));
    const json_t *bitmaps = NULL;
    char stamp[LAYOUT_NAME_SIZE] = "";
    uint64_t id = 0;

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *name = json_string_value(json_object_get(node, "node-name"));
        if (name != NULL && strcmp(name, qmp_name("disk", volume)) == 0) {
            bitmaps = json_object_get(node, "dirty-bitmaps");
        }
    }
    for (size_t i = 0; i < json_array_size(bitmaps); i++) {
        const json_t *bitmap = json_array_get(bitmaps, i);
        const json_t *count = json_object_get(bitmap, "count");
        const char *name = json_string_value(json_object_get(bitmap, "name"));
        if (name == NULL || strncmp(name, SNAPSHOT_STAMP, strlen(SNAPSHOT_STAMP)) != 0) {
            continue;
        }
        if (json_is_integer(count) && json_integer_value(count) == 0 &&
            json_is_true(json_object_get(bitmap, "recording"))) {
            (void)snprintf(stamp, sizeof stamp, "%s", name);
        } else {
            (void)qmp_run("block-dirty-bitmap-remove",
                          json_pack("{s:s, s:s}", "node", qmp_name("disk", volume), "name", name));
        }
    }
    json_decref(nodes);
    if (stamp[0] == '\0') {
        randombytes_buf(&id, sizeof id);
        (void)qmp_run("block-dirty-bitmap-add",
                      json_pack("{s:s, s:s, s:i}", "node", qmp_name("disk", volume), "name",
                                layout_name(SNAPSHOT_STAMP, id, stamp), "granularity",
                                STAMP_GRANULARITY));
    }
    (void)printf("%s %llu", stamp, (unsigned long long)size);
}

static size_t find_volume(const struct group *g, const char *name)
{
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        if (strcmp(g->copy->volumes[i], name) == 0) {
            return i;
        }
    }
    fail("volume '%s' is not in the group", name);
}

static void serve(const struct group *g, const struct snapshot_volume *volumes, const char *verb,
                  const char *name)
{
    const size_t volume = find_volume(g, name);
    char path[PATH_MAX];

    if (strcmp(verb, "stamp") == 0) {
        put_stamp(volume, volumes[volume].size);
    } else if (strcmp(verb, "take") == 0) {
        snapshot_take(g, volumes, 0, 0);
    } else if (strcmp(verb, "copy") == 0) {
        const int target = open(group_path(g, volume, PLACE_LIVE, "new", path),
                                O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        require(target >= 0, "create the copy");
        copy_volume(g, volume, volumes[volume].size, target);
        (void)close(target);
    } else {
        fail("invalid command");
    }
}

void capture_serve(void)
{
    static const Fly__V1__StandbyAnswer done = FLY__V1__STANDBY_ANSWER__INIT;
    static struct snapshot_volume volumes[STANDBY_VOLUMES_MAX];
    static struct group g;
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    char verb[16];
    char name[64];
    bool taken = false;

    require(sodium_init() >= 0 && sigaction(SIGPIPE, &ignore, NULL) == 0, "start");
    (void)open_group(&g);
    snapshot_inspect(&g, 0, volumes);
    while (scanf("%15s %63s", verb, name) == 2) {
        serve(&g, volumes, verb, name);
        taken = taken || strcmp(verb, "take") == 0;
        require(putchar('\n') != EOF && fflush(stdout) == 0, "answer");
    }
    if (taken) {
        snapshot_release();
    }
    finish(&done);
}
