/* volumes - puts a volume into the trash, and restores volumes and their files. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/agent/trash/trash.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/log.h"

#define WORDS "words"

bool trash_begin_volume(struct agent *a, const struct volume *v, char id[static TRASH_ID_SIZE])
{
    struct trash_entry entry = {
        .kind = TRASH_VOLUME, .bytes = v->stored_bytes, .deleted_ms = fly_clock_wall_ms()};

    (void)fly_copy_string(entry.owner, sizeof entry.owner, v->owner);
    (void)fly_copy_string(entry.name, sizeof entry.name, v->name);
    for (size_t i = 0; i < v->pb.n_snapshots; i++) {
        entry.bytes += v->snapshots[i].bytes;
    }
    if (v->pb.n_snapshots > 0) {
        (void)snprintf(entry.detail, sizeof entry.detail, "with %zu snapshot%s", v->pb.n_snapshots,
                       v->pb.n_snapshots == 1 ? "" : "s");
    }
    if (!trash_begin(trash_dir(a), &entry)) {
        fly_log_warn("trash.not_kept", F_STR("name", v->name), F_STR("reason", strerror(errno)));
        return false;
    }
    memcpy(id, entry.id, TRASH_ID_SIZE);
    return true;
}

void trash_end_volume(struct agent *a, const char *id)
{
    struct trash_entry entry;

    if (trash_read(trash_dir(a), id, &entry) && entry.state == TRASH_PENDING) {
        trash_delete(a, id);
    }
    trash_check(a);
}

/* Creates the directory of a new volume, within the owner's limit. */
static enum fly_status make_directory(struct agent *a, const char *owner, const char *name,
                                      struct fly_error *error)
{
    struct folder directory;
    struct volume v;

    if (!volume_name_ok(name)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid volume name");
    }
    if (volume_read(a, owner, name, &v)) {
        return fly_error_set(error, FLY_ALREADY_EXISTS, "volume '%s' already exists", name);
    }
    const enum fly_status status = volume_open(a, owner, name, &directory, error);
    folder_close(&directory);
    return status;
}

static enum fly_status restore_volume(struct agent *a, const struct trash_entry *entry,
                                      const char *name, struct fly_error *error)
{
    char data[TRASH_PATH_SIZE];
    char path[VOLUME_PATH_SIZE];

    if (make_directory(a, entry->owner, name, error) != FLY_OK) {
        return error->status;
    }
    (void)snprintf(path, sizeof path, "%s/%.63s", entry->owner, name);
    if (renameat(trash_dir(a), trash_path(entry->id, TRASH_DATA, data), a->volumes.dir.fd, path) !=
        0) {
        (void)fly_error_set(error, FLY_UNAVAILABLE, "the host cannot move the volume: %s",
                            strerror(errno));
        (void)unlinkat(a->volumes.dir.fd, path, AT_REMOVEDIR);
        return error->status;
    }
    DIR *owner = store_list(a->volumes.dir.fd, entry->owner);
    if (owner != NULL) { /* after a crash, the deletion of the entry must not take the volume */
        (void)fsync(dirfd(owner));
        (void)closedir(owner);
    }
    trash_delete(a, entry->id);
    return FLY_OK;
}

static enum fly_status restore_snapshot(struct agent *a, const struct trash_entry *entry,
                                        const char *name, struct fly_error *error)
{
    if (trash_check_snapshot(a, entry, error) != FLY_OK) {
        return error->status;
    }
    if (name[0] == '\0') {
        return trash_restore_snapshot(a, entry, error);
    }
    if (restore_volume(a, entry, name, error) != FLY_OK) {
        return error->status;
    }
    trash_reserve_volume(a, entry->owner, name);
    return FLY_OK;
}

static void on_files_restored(struct child_run *child, int status)
{
    struct trash_restore *r = FLY_CONTAINER(child, struct trash_restore, child);

    if (status == 0) {
        trash_delete(r->agent, r->id);
    }
    r->id[0] = '\0';
}

static struct trash_restore *find_restore(const struct agent *a, const char *id)
{
    for (size_t i = 0; i < TRASH_RESTORES_MAX; i++) {
        if (strcmp(a->trash->restores[i].id, id) == 0) {
            return &a->trash->restores[i];
        }
    }
    return NULL;
}

bool trash_is_restoring(const struct agent *a, const char *id)
{
    return find_restore(a, id) != NULL;
}

/* False: errno. */
static bool start_script(struct trash_restore *r, const struct trash_entry *entry, const char *name)
{
    struct agent *a = r->agent;
    const char *const none[] = {NULL};
    char path[TRASH_PATH_SIZE];
    char directory[VOLUME_PATH_SIZE];
    char words[PATH_MAX + 2 * TRASH_PATH_SIZE];
    const int archive =
        openat(trash_dir(a), trash_path(entry->id, TRASH_DATA, path), O_RDONLY | O_CLOEXEC);

    if (archive < 0) {
        return false;
    }
    (void)snprintf(directory, sizeof directory, "%s/%.63s", entry->owner,
                   name[0] != '\0' ? name : entry->name);
    (void)snprintf(words, sizeof words, "%s/volumes/" TRASH_DIRECTORY "/%s", a->dir,
                   trash_path(entry->id, WORDS, path));
    const bool started = volume_script_run(a, &r->child, name[0] != '\0' ? "unpack" : "recover",
                                           directory, none, words, archive);
    const int error = errno;
    (void)close(archive);
    errno = error;
    return started;
}

static enum fly_status restore_files(struct agent *a, const struct trash_entry *entry,
                                     const char *name, struct fly_error *error)
{
    struct trash_restore *r = find_restore(a, "");
    struct volume v;

    if (r == NULL || trash_is_restoring(a, entry->id)) {
        return fly_error_set(error, FLY_UNAVAILABLE,
                             "another restore is in progress: try again in a moment");
    }
    if (name[0] == '\0' &&
        (!volume_read(a, entry->owner, entry->name, &v) || v.pb.size_bytes == 0)) {
        return fly_error_set(error, FLY_NOT_FOUND,
                             "volume '%s' is no longer on this host: restore the volume first, or "
                             "put the files into a new one with --name",
                             entry->name);
    }
    if (name[0] != '\0' && make_directory(a, entry->owner, name, error) != FLY_OK) {
        return error->status;
    }
    *r = (struct trash_restore){
        .agent = a, .child = {.loop = &a->loop, .watch.fd = -1, .ended = on_files_restored}};
    if (!start_script(r, entry, name)) {
        return fly_error_set(error, FLY_UNAVAILABLE, "the host cannot start the restore: %s",
                             strerror(errno));
    }
    memcpy(r->id, entry->id, sizeof r->id);
    return FLY_OK;
}

enum fly_status trash_restore(struct agent *a, const struct trash_entry *entry, const char *name,
                              struct fly_error *error)
{
    if (entry->state != TRASH_KEPT) {
        return fly_error_set(error, FLY_NOT_FOUND,
                             "the host has deleted the data, because it needed the space");
    }
    if (strcmp(entry->kind, TRASH_VOLUME) == 0) {
        return restore_volume(a, entry, name, error);
    }
    if (trash_is_snapshot(entry)) {
        return restore_snapshot(a, entry, name, error);
    }
    const bool is_of_replica =
        strcmp(entry->kind, TRASH_DATABASE) == 0 || strcmp(entry->kind, TRASH_WRITTEN) == 0;
    if (is_of_replica && name[0] == '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the files of a replica need the name of a new volume");
    }
    if (strcmp(entry->kind, TRASH_FILES) == 0 || is_of_replica) {
        return restore_files(a, entry, name, error);
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "this method cannot restore an entry of the kind '%s'", entry->kind);
}

void trash_restore_error(struct agent *a, const char *id, char out[static VOLUME_FAILED_SIZE])
{
    char path[TRASH_PATH_SIZE];
    char words[2 * VOLUME_FAILED_SIZE] = "";

    out[0] = '\0';
    if (fly_file_read_text(trash_dir(a), trash_path(id, WORDS, path), FILE_FOLLOW, words,
                           sizeof words) > 0) {
        volume_script_error(words, out);
    }
}
