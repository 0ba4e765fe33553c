#include "node/platform/runtime/standby/tool/group.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/fs/volume_image.h"
#include "node/platform/runtime/standby/ballast.h"
#include "node/platform/runtime/standby/stream/control.h"
#include "node/platform/runtime/trash/reclaim.h"
#include "node/platform/runtime/trash/store.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { LOCK_POLL_MS = 5, VOLUME_LOCK_MS = 20000, MINIMAL_BYTES = 256 << 20, OPEN_DIRECTORIES = 8 };

static void (*failure_undo)(void);
static const char *failure;

static uint8_t *pack(const ProtobufCMessage *message, size_t *size)
{
    uint8_t *bytes = malloc(protobuf_c_message_get_packed_size(message) + 1);

    FLY_CHECK(bytes != NULL);
    *size = protobuf_c_message_pack(message, bytes);
    return bytes;
}

void finish(const Fly__V1__StandbyAnswer *answer)
{
    size_t size = 0;
    const uint8_t *bytes = pack(&answer->base, &size);
    const bool written = write(STDERR_FILENO, bytes, size) == (ssize_t)size;

    _exit(written && answer->error[0] == '\0' ? EXIT_SUCCESS : EXIT_FAILURE);
}

void fail_because(Fly__V1__Cause cause, const char *format, ...)
{
    Fly__V1__StandbyAnswer answer = FLY__V1__STANDBY_ANSWER__INIT;
    void (*undo)(void) = failure_undo;
    static char text[256];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    failure = text;
    failure_undo = NULL;
    if (undo != NULL) {
        undo();
    }
    answer.error = text;
    answer.error_kind = cause;
    finish(&answer);
}

void require(bool ok, const char *what)
{
    if (!ok) {
        fail_because(errno == ENOSPC || errno == EDQUOT ? CAUSE(NO_SPACE) : CAUSE(OTHER),
                     "cannot %s: %s", what, strerror(errno));
    }
}

void on_failure(void (*undo)(void))
{
    failure_undo = undo;
}

const char *failure_text(void)
{
    return failure;
}

void pause_ms(int ms)
{
    (void)poll(NULL, 0, ms);
}

bool lock_within(int fd, int64_t patience_ms)
{
    const int64_t until_ms = fly_clock_boot_ms() + patience_ms;

    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (fly_clock_boot_ms() >= until_ms) {
            return false;
        }
        pause_ms(LOCK_POLL_MS);
    }
    return true;
}

void require_space(uint64_t bytes)
{
    uint64_t spare_bytes = layout_spare_bytes(AT_FDCWD);

    if (spare_bytes < bytes) {
        reclaim_request(AT_FDCWD, "../..");
        spare_bytes = layout_spare_bytes(AT_FDCWD);
    }
    if (spare_bytes < bytes &&
        !trash_make_room_at(AT_FDCWD, "../../volumes/" TRASH_DIRECTORY, bytes - spare_bytes)) {
        fail_because(
            CAUSE(NO_SPACE),
            "not enough disk space: %llu MiB are needed, and %llu MiB are free above the host's "
            "reserve",
            (unsigned long long)(bytes >> 20) + 1, (unsigned long long)(spare_bytes >> 20));
    }
}

bool has_minimal_space(uint64_t bytes)
{
    struct statvfs fs;

    require(statvfs(".", &fs) == 0, "read the free disk space");
    return (uint64_t)fs.f_bavail * fs.f_frsize >= MINIMAL_BYTES + bytes;
}

void require_minimal_space(void)
{
    if (!has_minimal_space(0)) {
        fail_because(CAUSE(NO_SPACE), "not enough disk space: less than %d MiB are free",
                     MINIMAL_BYTES >> 20);
    }
}

static void sync_directory(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    require(fd >= 0 && fsync(fd) == 0, "sync a directory");
    (void)close(fd);
}

/* As mkdir. */
static bool make_directory(const struct group *g, const char *path)
{
    while (mkdir(path, 0700) != 0) {
        if (errno != ENOSPC || !ballast_drop(g->state_dir)) {
            return false;
        }
    }
    return true;
}

/* --- the directory --- */

void tool_group_open(struct group *g, const char *state_dir, const char *name, bool create)
{
    struct stat here;
    struct stat named;
    char path[PATH_MAX];

    *g = (struct group){.state_dir = state_dir};
    (void)snprintf(g->name, sizeof g->name, "%s", name);
    if (create) {
        (void)snprintf(path, sizeof path, "%s/standby", state_dir);
        (void)make_directory(g, path);
    }
    (void)snprintf(path, sizeof path, "%s/standby/%s", state_dir, name);
    const bool created = create && make_directory(g, path);
    require(chdir(path) == 0, "open the copy's directory");
    if (created) {
        sync_directory("..");
    }
    g->lock = open("lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    require(g->lock >= 0 && flock(g->lock, LOCK_EX) == 0, "lock the copy's directory");
    if (stat(".", &here) != 0 || stat(path, &named) != 0 || here.st_ino != named.st_ino) {
        fail("the copy was set aside or removed meanwhile");
    }
    g->copy = layout_read(AT_FDCWD);
    require(g->copy != NULL || (create && errno == ENOENT), "read the copy's state");
}

void tool_group_close(struct group *g)
{
    (void)close(g->lock);
    layout_free(g->copy);
    g->copy = NULL;
}

/* False: errno. */
static bool replace_state(const uint8_t *bytes, size_t size)
{
    const int fd = open("state.new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0) {
        return false;
    }
    errno = ENOSPC; /* the cause of a short write */
    const bool written = write(fd, bytes, size) == (ssize_t)size && fsync(fd) == 0;
    const int error = errno;
    (void)close(fd);
    errno = error;
    return written && rename("state.new", "state") == 0;
}

void group_store(const struct group *g)
{
    size_t size = 0;
    uint8_t *bytes = pack(&g->copy->base, &size);

    while (!replace_state(bytes, size)) {
        require(errno == ENOSPC && ballast_drop(g->state_dir), "store the copy's state");
    }
    free(bytes);
    sync_directory(".");
}

void group_sync_directory(void)
{
    sync_directory(".");
}

void group_rename(struct group *g, const char *name)
{
    char from[PATH_MAX];
    char to[PATH_MAX];

    (void)snprintf(from, sizeof from, "../%s", g->name);
    (void)snprintf(to, sizeof to, "../%s", name);
    require(rename(from, to) == 0, "rename the copy's directory");
    (void)snprintf(g->name, sizeof g->name, "%s", name);
    sync_directory("..");
}

static int remove_entry(const char *path, const struct stat *info, int kind, struct FTW *where)
{
    (void)info;
    (void)kind;
    (void)where;
    return remove(path) == 0 || errno == ENOENT ? 0 : -1;
}

static bool remove_tree(const char *path)
{
    return nftw(path, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) == 0;
}

void group_delete(struct group *g)
{
    char name[LAYOUT_NAME_SIZE];

    if (strncmp(g->name, LAYOUT_GONE, strlen(LAYOUT_GONE)) != 0) {
        group_rename(g, layout_name(LAYOUT_GONE, (uint64_t)fly_clock_boot_us(), name));
    }
    require(chdir("..") == 0 && remove_tree(g->name), "delete the copy");
}

/* --- volumes --- */

static void parent_of(const struct group *g, enum place place, char out[static PATH_MAX])
{
    if (place == PLACE_LIVE) {
        (void)snprintf(out, PATH_MAX, "%s/volumes/%s", g->state_dir, g->copy->owner);
    } else {
        (void)snprintf(out, PATH_MAX, "volumes");
    }
}

const char *group_path(const struct group *g, size_t volume, enum place place, const char *file,
                       char out[static PATH_MAX])
{
    parent_of(g, place, out);
    const size_t size = strlen(out);
    (void)snprintf(out + size, PATH_MAX - size, "/%s%s%s", g->copy->volumes[volume],
                   file[0] != '\0' ? "/" : "", file);
    return out;
}

enum place group_place(const struct group *g, size_t volume)
{
    char path[PATH_MAX];

    return access(group_path(g, volume, PLACE_PARKED, "", path), F_OK) == 0 ? PLACE_PARKED
                                                                            : PLACE_LIVE;
}

bool group_is_exported(const struct group *g, size_t volume)
{
    char path[PATH_MAX];
    struct stat dir;
    struct stat image;

    return stat(group_path(g, volume, PLACE_LIVE, "", path), &dir) == 0 &&
           stat(group_path(g, volume, PLACE_LIVE, "disk", path), &image) == 0 &&
           dir.st_dev != image.st_dev;
}

bool group_is_relayed(const struct group *g)
{
    struct stream_status status;

    return g->copy->role == ROLE_PRIMARY && stream_status_find(AT_FDCWD, g->copy->id, &status);
}

int group_open_below_export(const struct group *g, size_t volume)
{
    char path[PATH_MAX];
    const int fd =
        volume_image_uncover(AT_FDCWD, group_path(g, volume, group_place(g, volume), "", path));

    require(fd >= 0, "open a volume's directory");
    return fd;
}

void group_delete_parked(const char *volume)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "volumes/%s", volume);
    require(remove_tree(path) || errno == ENOENT, "delete an image");
}

void group_lock_volumes(const struct group *g)
{
    char path[PATH_MAX];

    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        const int fd = open(group_path(g, i, group_place(g, i), "lock", path),
                            O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (fd >= 0 && !lock_within(fd, VOLUME_LOCK_MS)) {
            fail("another operation on volume '%s' is in progress", g->copy->volumes[i]);
        }
    }
}

/* A directory without an image is what a VM leaves that never started. */
static void make_room(const struct group *g, size_t volume)
{
    char path[PATH_MAX];

    if (access(group_path(g, volume, PLACE_LIVE, "disk", path), F_OK) == 0 || errno != ENOENT) {
        fail("the host has another volume named '%s'", g->copy->volumes[volume]);
    }
    (void)remove_tree(group_path(g, volume, PLACE_LIVE, "", path));
}

void group_put(const struct group *g, enum place place)
{
    const enum place other = place == PLACE_LIVE ? PLACE_PARKED : PLACE_LIVE;
    char from[PATH_MAX];
    char to[PATH_MAX];
    bool moved = false;

    parent_of(g, place, to);
    require(make_directory(g, to) || errno == EEXIST, "create a directory for volumes");
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        if (group_place(g, i) == place) {
            continue;
        }
        if (place == PLACE_LIVE) {
            make_room(g, i);
        } else {
            (void)snprintf(from, sizeof from, "%s/" VOLUME_WITNESS, g->state_dir, g->copy->owner,
                           g->copy->volumes[i]);
            (void)unlink(from);
        }
        require(rename(group_path(g, i, other, "", from), group_path(g, i, place, "", to)) == 0 ||
                    (place == PLACE_PARKED && errno == ENOENT),
                "move a volume's directory");
        moved = true;
    }
    if (moved) {
        parent_of(g, place, to);
        sync_directory(to);
        parent_of(g, other, from);
        if (access(from, F_OK) == 0) {
            sync_directory(from);
        }
    }
}

void group_mark(const struct group *g, bool marked)
{
    char path[PATH_MAX];

    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        (void)group_path(g, i, group_place(g, i), "standby", path);
        if (!marked) {
            require(unlink(path) == 0 || errno == ENOENT, "mark a volume");
            continue;
        }
        const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        require(fd >= 0, "mark a volume");
        (void)dprintf(fd, "%s", g->name); /* on a full disk, only a capture misses it */
        (void)close(fd);
    }
}
