#include "node/platform/runtime/standby/tool/old.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/trash/store.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

#define TRASH_PATH "../../volumes/" TRASH_DIRECTORY

/* The caller calls globfree. */
static glob_t find_snapshots(const struct group *g, size_t volume)
{
    char path[PATH_MAX];
    glob_t found = {0};
    const int result =
        glob(group_path(g, volume, PLACE_PARKED, LAYOUT_SNAPSHOT "*", path), 0, NULL, &found);

    require(result == 0 || result == GLOB_NOMATCH, "list the snapshots");
    return found;
}

static bool has_snapshots(const struct group *g, size_t volume)
{
    glob_t found = find_snapshots(g, volume);
    const bool any = found.gl_pathc > 0;

    globfree(&found);
    return any;
}

bool old_has_snapshots(const struct group *g)
{
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        if (has_snapshots(g, i)) {
            return true;
        }
    }
    return false;
}

static void delete_image(const struct group *g, size_t volume)
{
    char path[PATH_MAX];

    require(unlink(group_path(g, volume, PLACE_PARKED, "disk", path)) == 0 || errno == ENOENT,
            "delete an image");
}

void old_delete_incomplete(const struct group *g)
{
    for (size_t i = copy_whole_volumes(g->copy); i < g->copy->n_volumes; i++) {
        delete_image(g, i);
    }
}

/* The state is durable before the snapshots arrive, so that some copy always lists them. */
void old_keep_snapshots(const struct group *g, size_t volume)
{
    Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;
    const struct group old = {.state_dir = g->state_dir, .copy = &copy};
    char directory[2 * LAYOUT_NAME_SIZE];
    char path[PATH_MAX];

    if (!has_snapshots(g, volume)) {
        return;
    }
    copy.id = g->copy->id;
    copy.owner = g->copy->owner;
    copy.app = g->copy->app;
    copy.volumes = &g->copy->volumes[volume];
    copy.n_volumes = 1;
    copy.role = ROLE_OLD;
    copy.retired_ms = fly_clock_wall_ms() - 1;
    for (bool made = false; !made;) {
        (void)snprintf(directory, sizeof directory, "../" LAYOUT_OLD "%016" PRIx64 "-%" PRId64,
                       copy.id, ++copy.retired_ms);
        made = mkdir(directory, 0700) == 0;
        require(made || errno == EEXIST, "create a directory for snapshots");
    }
    require(chdir(directory) == 0 && mkdir("volumes", 0700) == 0 &&
                mkdir(group_path(&old, 0, PLACE_PARKED, "", path), 0700) == 0,
            "create a directory for snapshots");
    group_store(&old);
    (void)snprintf(path, sizeof path, "../%s", g->name);
    require(chdir(path) == 0, "open the copy's directory");
    glob_t found = find_snapshots(g, volume);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", directory, found.gl_pathv[i]);
        require(rename(found.gl_pathv[i], path) == 0, "move a snapshot");
    }
    globfree(&found);
}

/* --- the trash --- */

/* A rename moves the file, so a crash can leave an empty entry but cannot lose the file. False:
 * errno. */
static bool move_to_trash(struct trash_entry *entry, const char *file)
{
    char path[TRASH_PATH_SIZE];

    (void)mkdir(TRASH_PATH, 0700);
    const int trash = trash_open(AT_FDCWD, TRASH_PATH);
    if (trash < 0) {
        return false;
    }
    const bool begun = trash_begin(trash, entry);
    const bool moved = begun && mkdirat(trash, trash_path(entry->id, "empty", path), 0700) == 0 &&
                       trash_commit(trash, entry->id, "empty") &&
                       renameat(AT_FDCWD, file, trash,
                                trash_path(entry->id, TRASH_DATA "/" TRASH_DISK, path)) == 0;
    const int error = errno;
    const int data = moved ? trash_open(trash, trash_path(entry->id, TRASH_DATA, path)) : -1;
    if (data >= 0) {
        (void)fsync(data);
        (void)close(data);
    } else if (begun && !moved) {
        trash_discard(trash, entry->id);
        trash_delete_gone(trash);
    }
    (void)close(trash);
    errno = error;
    return moved;
}

/* `number` is that of a snapshot, or NULL for the volume's image. False: errno. */
static bool trash_file(const struct group *g, size_t volume, const char *file, const char *number,
                       bool held)
{
    struct trash_entry entry = {
        .deleted_ms = fly_clock_wall_ms(), .held = held, .of_old_copy = true};
    char time[FLY_TIME_TEXT_SIZE];
    struct stat info;

    if (stat(file, &info) != 0) {
        return errno == ENOENT;
    }
    entry.bytes = (uint64_t)info.st_blocks * S_BLKSIZE;
    (void)fly_copy_string(entry.kind, sizeof entry.kind,
                          number != NULL ? TRASH_SNAPSHOT : TRASH_VOLUME);
    (void)fly_copy_string(entry.owner, sizeof entry.owner, g->copy->owner);
    (void)fly_copy_string(entry.name, sizeof entry.name, g->copy->volumes[volume]);
    fly_time_format((int64_t)info.st_mtim.tv_sec * 1000, time);
    if (number != NULL) {
        (void)snprintf(entry.detail, sizeof entry.detail, "snapshot %.10s of an old copy, from %s",
                       number, time);
    } else {
        (void)snprintf(entry.detail, sizeof entry.detail, "old copy, last written at %s", time);
    }
    return move_to_trash(&entry, file);
}

static _Noreturn void refuse(void)
{
    fail("cannot write to the trash: %s; --purge deletes the copy instead", strerror(errno));
}

void old_trash_images(const struct group *g, bool has_expired)
{
    char path[PATH_MAX];

    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        if (!trash_file(g, i, group_path(g, i, PLACE_PARKED, "disk", path), NULL, !has_expired) &&
            !has_expired) {
            refuse();
        }
        delete_image(g, i);
    }
}

void old_trash_snapshots(const struct group *g)
{
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        glob_t found = find_snapshots(g, i);
        for (size_t k = 0; k < found.gl_pathc; k++) {
            if (!trash_file(g, i, found.gl_pathv[k], strrchr(found.gl_pathv[k], '-') + 1, true)) {
                refuse();
            }
        }
        globfree(&found);
    }
}
