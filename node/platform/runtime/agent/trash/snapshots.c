/* snapshots - the entries of the trash that have an earlier state of a volume. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "node/platform/runtime/agent/trash/pins.h"
#include "node/platform/runtime/agent/trash/trash.h"
#include "proto/base/file.h"

bool trash_is_snapshot(const struct trash_entry *entry)
{
    return strcmp(entry->kind, TRASH_SNAPSHOT) == 0 || strcmp(entry->kind, TRASH_UPGRADE) == 0;
}

static const char *disk_path(const struct trash_entry *entry, char out[static TRASH_PATH_SIZE])
{
    return trash_path(entry->id, TRASH_DATA "/" TRASH_DISK, out);
}

enum fly_status trash_check_snapshot(struct agent *a, const struct trash_entry *entry,
                                     struct fly_error *error)
{
    char path[TRASH_PATH_SIZE];
    struct stat info;

    if (fstatat(trash_dir(a), disk_path(entry, path), &info, 0) != 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "the host cannot read the snapshot: %s",
                             strerror(errno));
    }
    return info.st_nlink == 1
               ? FLY_OK
               : fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "volume '%s' has this data, or is being restored from it",
                               entry->name);
}

/* Without the volume's lock, a snapshot in progress could take the same number. */
static enum fly_status move_snapshot(struct agent *a, const struct trash_entry *entry,
                                     const struct volume *v, int directory, struct fly_error *error)
{
    const size_t count = v->pb.n_snapshots;
    char path[TRASH_PATH_SIZE];
    char name[2 * VOLUME_NUMBER_SIZE];

    if (count == VOLUMES_SNAPSHOTS_MAX) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                             "volume '%s' has %d snapshots: remove one, or use --name", v->name,
                             VOLUMES_SNAPSHOTS_MAX);
    }
    const int lock = openat(directory, "lock", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    (void)snprintf(name, sizeof name, "snapshot-%u",
                   count > 0 ? v->snapshots[count - 1].number + 1 : 1);
    error->status = FLY_OK;
    if (v->pb.busy || lock < 0 || flock(lock, LOCK_EX | LOCK_NB) != 0) {
        (void)fly_error_set(error, FLY_UNAVAILABLE,
                            "another volume operation is in progress: try again in a moment");
    } else if (renameat2(trash_dir(a), disk_path(entry, path), directory, name, RENAME_NOREPLACE) !=
                   0 ||
               fsync(directory) != 0) {
        (void)fly_error_set(error, FLY_UNAVAILABLE, "the host cannot move the snapshot: %s",
                            strerror(errno));
    }
    if (lock >= 0) {
        (void)close(lock);
    }
    return error->status;
}

enum fly_status trash_restore_snapshot(struct agent *a, const struct trash_entry *entry,
                                       struct fly_error *error)
{
    struct folder directory;
    struct volume v;

    if (!volume_read(a, entry->owner, entry->name, &v) || v.pb.size_bytes == 0) {
        return fly_error_set(error, FLY_NOT_FOUND,
                             "volume '%s' is no longer on this host: restore the volume first, or "
                             "make the snapshot a new volume with --name",
                             entry->name);
    }
    enum fly_status status = volume_open(a, entry->owner, entry->name, &directory, error);
    status = status == FLY_OK ? move_snapshot(a, entry, &v, directory.fd, error) : status;
    folder_close(&directory);
    if (status == FLY_OK) {
        trash_delete(a, entry->id);
    }
    return status;
}

void trash_reserve_volume(struct agent *a, const char *owner, const char *name)
{
    char path[VOLUME_PATH_SIZE];
    struct fly_error error;
    struct volume v;

    if (!volume_read(a, owner, name, &v) || v.pb.thin ||
        folders_check_disk(a, v.pb.size_bytes - v.stored_bytes, "the volume", &error) != FLY_OK) {
        return;
    }
    (void)snprintf(path, sizeof path, "%s/%s/disk", v.owner, v.name);
    const int fd = openat(a->volumes.dir.fd, path, O_WRONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)v.pb.size_bytes);
        (void)close(fd);
    }
}

void trash_limit_upgrades(struct agent *a, const char *owner, const char *name, size_t count)
{
    const struct trash_listing all = trash_list(trash_dir(a));
    size_t found = 0;

    for (size_t i = all.count; i-- > 0;) {
        const struct trash_entry *e = &all.entries[i];
        if (strcmp(e->kind, TRASH_UPGRADE) == 0 && strcmp(e->owner, owner) == 0 &&
            strcmp(e->name, name) == 0 && ++found > count) {
            trash_delete(a, e->id);
        }
    }
    free(all.entries);
}

void trash_hold_release(struct agent *a, const char *id, const char *app, uint32_t number)
{
    char text[FLY_NAME_SIZE + VOLUME_NUMBER_SIZE];

    (void)snprintf(text, sizeof text, "%u %.63s", number, app);
    (void)trash_write(trash_dir(a), id, PINS_RELEASE, text, strlen(text));
}
