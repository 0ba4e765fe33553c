/*
 * keep_files - creates a volume that awaits files of a replica. The keeper that first mounts the
 * volume fills it from the replica's entries in the trash
 * (node/platform/runtime/layer/volume/awaited.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/agent/trash/trash.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "proto/base/append.h"
#include "proto/base/file.h"

enum { TEXT_SIZE = (MOUNTS_LINKED_FILES_MAX + 2) * 2 * (NAME_MAX + 1) };

static bool is_valid(const Fly__V1__KeepFiles *keep)
{
    bool valid = keep->n_names <= MOUNTS_LINKED_FILES_MAX &&
                 (mounts_path_ok(keep->directory) ||
                  (keep->n_names > 0 && strcmp(keep->directory, "/") == 0));

    for (size_t i = 0; i < keep->n_names; i++) {
        char path[NAME_MAX + 3];
        (void)snprintf(path, sizeof path, "/%s", keep->names[i]);
        valid = valid && strchr(keep->names[i], '/') == NULL && mounts_path_ok(path);
    }
    return valid;
}

/* "" for the root, so that a slash can follow. */
static const char *directory_of(const Fly__V1__KeepFiles *keep)
{
    return strcmp(keep->directory, "/") == 0 ? "" : keep->directory;
}

static bool is_in_trash(struct agent *a, const struct written_ids *ids, const char *owner,
                        const char *id, struct trash_entry *out)
{
    return (strcmp(id, ids->files) == 0 || strcmp(id, ids->databases) == 0) &&
           trash_read(trash_dir(a), id, out) && strcmp(out->owner, owner) == 0;
}

static bool is_on_host(struct agent *a, const Fly__V1__TrashQuestion *q, uint64_t vm)
{
    Fly__V1__RetainedLog *replica = retained_logs_describe(a, vm);
    const bool found = replica != NULL && strcmp(replica->owner, q->subject) == 0 &&
                       folder_has(&a->vms, q->keep->vm);

    fly__v1__retained_log__free_unpacked(replica, NULL);
    return found;
}

/* From now on, the replica's directory stays until the trash has all of these files. */
static enum fly_status mark_replica(struct agent *a, const Fly__V1__KeepFiles *keep,
                                    struct fly_error *error)
{
    char path[VMID_TEXT_SIZE + sizeof VOLUME_KEPT];
    char text[TEXT_SIZE];
    size_t size = 0;

    for (size_t i = 0; i == 0 || i < keep->n_names; i++) {
        fly_text_append(text, sizeof text, &size, "%s/%s\n", directory_of(keep),
                        keep->n_names > 0 ? keep->names[i] : "");
    }
    (void)snprintf(path, sizeof path, "%.12s/" VOLUME_KEPT, keep->vm);
    const int fd = openat(a->vms.fd, path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    enum fly_status status = FLY_OK;
    if ((fd < 0 && errno != ENOENT) ||
        (fd >= 0 && (!fly_write_all(fd, text, size) || fsync(fd) != 0))) {
        status = fly_error_set(error, FLY_UNAVAILABLE, "cannot write to the host's disk: %s",
                               strerror(errno));
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return status;
}

/* A repeated command may ask again for a volume that has nothing yet. */
static bool awaits_same_files(struct agent *a, const Fly__V1__TrashQuestion *q, const char *head)
{
    char path[VOLUME_PATH_SIZE];
    char stored[TEXT_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s/" VOLUME_AWAITED, q->subject, q->name);
    return fly_file_read_text(a->volumes.dir.fd, path, FILE_FOLLOW, stored, sizeof stored) > 0 &&
           strncmp(stored, head, strlen(head)) == 0;
}

static enum fly_status store_request(const struct folder *volume, const Fly__V1__KeepFiles *keep,
                                     struct fly_error *error)
{
    uint8_t packed[VOLUME_KEEPING_BYTES];

    return keep->app[0] == '\0' || fly__v1__keep_files__get_packed_size(keep) >= sizeof packed
               ? FLY_OK
               : folder_write(volume, VOLUME_KEEPING, (const char *)packed,
                              fly__v1__keep_files__pack(keep, packed), error);
}

static enum fly_status create_volume(struct agent *a, const Fly__V1__TrashQuestion *q,
                                     const struct written_ids *ids, struct fly_error *error)
{
    struct folder directory;
    struct volume existing;
    char text[TEXT_SIZE];
    size_t size = 0;

    fly_text_append(text, sizeof text, &size, "%s\n%s\n%s\n%s/\n", q->keep->vm, ids->files,
                    ids->databases, directory_of(q->keep));
    const bool is_repeated = awaits_same_files(a, q, text);
    for (size_t i = 0; i < q->keep->n_names; i++) {
        fly_text_append(text, sizeof text, &size, "%s\n", q->keep->names[i]);
    }
    if (!is_repeated && volume_read(a, q->subject, q->name, &existing)) {
        return fly_error_set(error, FLY_ALREADY_EXISTS, "volume '%s' already exists", q->name);
    }
    enum fly_status status = volume_open(a, q->subject, q->name, &directory, error);
    status =
        status == FLY_OK ? folder_write(&directory, VOLUME_AWAITED, text, size, error) : status;
    status = status == FLY_OK ? store_request(&directory, q->keep, error) : status;
    folder_close(&directory);
    return status;
}

bool trash_keep_files(struct agent *a, const Fly__V1__TrashQuestion *q, struct fly_error *error)
{
    struct trash_entry entry;
    struct written_ids ids;
    uint64_t vm = 0;

    if (!vmid_parse(q->keep->vm, &vm) || strlen(q->keep->vm) != VMID_DIGITS) {
        return false;
    }
    written_derive_ids(vm, &ids);
    const bool is_present = is_on_host(a, q, vm);
    if (!is_present && !is_in_trash(a, &ids, q->subject, q->ids[0], &entry)) {
        return false;
    }
    /* The files of a present replica pass through the trash. */
    const uint64_t copies = is_present ? 2 : 1;
    if (!is_valid(q->keep) || !volume_name_ok(q->name) || q->keep->bytes > INT64_MAX / 4) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "invalid name of a volume, path or size");
    } else if (folders_check_disk(a, copies * q->keep->bytes, "the files", error) == FLY_OK &&
               (!is_present || mark_replica(a, q->keep, error) == FLY_OK)) {
        (void)create_volume(a, q, &ids, error);
    }
    return true;
}
