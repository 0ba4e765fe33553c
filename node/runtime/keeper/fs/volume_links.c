#include "node/runtime/keeper/fs/volume_links.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/runtime/keeper/fs/file_copy.h"
#include "node/runtime/keeper/fs/volume_bind.h"
#include "proto/base/check.h"
#include "proto/base/kept_volume.h"
#include "proto/base/start_script.h"

#define UPPER "data/upper"
#define RECORD "copied-%zu-%zu"

enum { VERSION_SIZE = 64, TEXT_SIZE = 256 };

static const char *text_of(const json_t *volume, const char *key)
{
    return json_string_value(json_object_get(volume, key));
}

static void close_keeping_errno(int fd)
{
    const int cause = errno;

    if (fd >= 0) {
        (void)close(fd);
    }
    errno = cause;
}

bool volume_links_next(const struct vm *vm, struct volume_link *link)
{
    for (; link->volume_index < json_array_size(vm->volumes); link->volume_index++) {
        link->volume = json_array_get(vm->volumes, link->volume_index);
        link->is_read_only = json_is_true(json_object_get(link->volume, "read_only"));
        link->file = json_string_value(
            json_array_get(json_object_get(link->volume, "linked_files"), link->file_index++));
        if (link->file != NULL) {
            return true;
        }
        link->file_index = 0;
    }
    return false;
}

/* The file's path from the overlay's root. */
static const char *path_in_overlay(const struct volume_links *links, const struct volume_link *link)
{
    return links->vm->layers != NULL ? link->file : link->file + strlen("/app");
}

/* --- copying --- */

/* -1: errno. */
static int open_volume(const struct volume_mounts *mounts, const json_t *volume)
{
    char disk[TEXT_SIZE];

    for (size_t i = 0; i < mounts->count; i++) {
        if (strcmp(mounts->list[i].image, text_of(volume, "source")) == 0) {
            (void)snprintf(disk, sizeof disk, VOLUME_DISK, i);
            return volume_open_beneath(disk, mounts->list[i].nested ? "data" : ".",
                                       O_RDONLY | O_DIRECTORY);
        }
    }
    return open(text_of(volume, "source"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* False: the program has put no regular file in the link's place. */
static bool open_replacement(const struct volume_links *links, const struct volume_link *link,
                             struct file_copy *out)
{
    const char *path = path_in_overlay(links, link);
    const char *name = strrchr(path, '/') + 1;
    char directory[PATH_MAX];
    struct stat info;

    (void)snprintf(directory, sizeof directory, ".%.*s", (int)(name - path), path);
    const int from = volume_open_beneath(UPPER, directory, O_RDONLY | O_DIRECTORY);
    if (link->is_read_only || fstatat(from, name, &info, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(info.st_mode)) {
        close_keeping_errno(from);
        return false;
    }
    *out = (struct file_copy){.from = from,
                              .to = open_volume(links->mounts, link->volume),
                              .name = name,
                              .from_ids = links->vm->ids};
    return true;
}

static void close_replacement(const struct file_copy *copy)
{
    close_keeping_errno(copy->from);
    close_keeping_errno(copy->to);
}

/* A symbolic link in the keeper's directory records the version that the volume has got. */
struct version {
    char record[VERSION_SIZE];
    char text[VERSION_SIZE];
};

static struct version find_version(const struct volume_link *link, const struct file_copy *copy)
{
    struct version version;

    (void)snprintf(version.record, sizeof version.record, RECORD, link->volume_index,
                   link->file_index);
    (void)snprintf(version.text, sizeof version.text, "%" PRIx64,
                   file_copy_version(copy->from, copy->name));
    return version;
}

static void record_version(const struct version *version)
{
    (void)unlink(version->record);
    (void)!symlink(version->text, version->record);
}

/* An unchanged file must not overwrite what a restore or another VM has put into the volume. */
static bool is_outdated(const struct version *version, const struct file_copy *copy)
{
    char recorded[VERSION_SIZE] = "";

    return readlink(version->record, recorded, sizeof recorded - 1) < 0 ||
           strcmp(recorded, version->text) != 0 ||
           faccessat(copy->to, copy->name, F_OK, AT_SYMLINK_NOFOLLOW) != 0;
}

/* False: errno, as in file_copy_run. */
static bool update_copy(const struct volume_link *link, const struct file_copy *copy)
{
    const struct version version = find_version(link, copy);

    if (!is_outdated(&version, copy)) {
        return true;
    }
    if (!file_copy_run(copy)) {
        return false;
    }
    record_version(&version);
    return true;
}

bool volume_links_have_outdated_copy(const struct volume_links *links)
{
    struct volume_link link = {0};
    struct file_copy copy;
    bool found = false;

    while (!found && volume_links_next(links->vm, &link)) {
        if (open_replacement(links, &link, &copy)) {
            const struct version version = find_version(&link, &copy);
            found = is_outdated(&version, &copy);
            close_replacement(&copy);
        }
    }
    return found;
}

int volume_links_update_copies(const struct volume_links *links)
{
    struct volume_link link = {0};
    struct file_copy copy;
    int cause = 0;

    while (volume_links_next(links->vm, &link)) {
        if (!open_replacement(links, &link, &copy)) {
            continue;
        }
        if (!update_copy(&link, &copy) && (cause == 0 || cause == EAGAIN)) {
            cause = errno;
        }
        close_replacement(&copy);
    }
    return cause;
}

/* --- linking --- */

/* Opens the directory of `path`, and creates what a later release lacks of it. -1: errno. */
static int open_parent(int top, const char *path, uint32_t ids)
{
    char directory[PATH_MAX];
    int parent = volume_open_in_image(top, "/", O_DIRECTORY);

    for (const char *slash = strchr(path + 1, '/'); slash != NULL && parent >= 0;
         slash = strchr(slash + 1, '/')) {
        (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - path), path);
        const char *name = strrchr(directory, '/') + 1;
        if (mkdirat(parent, name, 0755) == 0) {
            (void)fchownat(parent, name, ids, ids, AT_SYMLINK_NOFOLLOW);
        }
        (void)close(parent);
        parent = volume_open_in_image(top, directory, O_DIRECTORY);
    }
    return parent;
}

/* The file's directory in the overlay. -1: errno. */
static int open_directory(const struct volume_links *links, const struct volume_link *link)
{
    const int top = open(links->overlay, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int parent =
        top >= 0 ? open_parent(top, path_in_overlay(links, link), links->vm->ids) : -1;

    close_keeping_errno(top);
    return parent;
}

/* Replaces whatever the overlay has at the file's path. False: errno. */
static bool put_link(const struct volume_links *links, const struct volume_link *link)
{
    const char *name = strrchr(link->file, '/') + 1;
    const uint32_t ids = links->vm->ids;
    const int parent = open_directory(links, link);
    char target[PATH_MAX];

    if (parent < 0) {
        return false;
    }
    (void)snprintf(target, sizeof target, "%s/%s", text_of(link->volume, "path"), name);
    (void)unlinkat(parent, ".flylight-link", 0);
    const bool made = symlinkat(target, parent, ".flylight-link") == 0 &&
                      fchownat(parent, ".flylight-link", ids, ids, AT_SYMLINK_NOFOLLOW) == 0 &&
                      renameat(parent, ".flylight-link", parent, name) == 0;
    if (made) {
        file_copy_delete_journals(parent, name);
    }
    close_keeping_errno(parent);
    return made;
}

/* Whether a volume that is newer than 0.15.0 lacks the file. A link without a target would prevent
 * the program from creating it exclusively. */
static bool is_deleted(const struct volume_links *links, const struct volume_link *link)
{
    const int volume = open_volume(links->mounts, link->volume);
    const bool deleted =
        faccessat(volume, "../" KEPT_VOLUME_ORIGIN, F_OK, AT_SYMLINK_NOFOLLOW) == 0 &&
        faccessat(volume, strrchr(link->file, '/') + 1, F_OK, AT_SYMLINK_NOFOLLOW) != 0 &&
        errno == ENOENT;

    close_keeping_errno(volume);
    return deleted;
}

/* The absence of a lock file or an empty file has a meaning. Any other file stays in the volume,
 * because the program may only have renamed its link. */
static bool is_deleted_marker(const struct volume_links *links, const struct volume_link *link)
{
    const char *name = strrchr(link->file, '/') + 1;
    const char *extension = strrchr(name, '.');
    const int parent = open_directory(links, link);
    const int volume = open_volume(links->mounts, link->volume);
    char record[VERSION_SIZE];
    struct stat info;

    (void)snprintf(record, sizeof record, RECORD, link->volume_index, link->file_index);
    const bool deleted =
        !link->is_read_only && faccessat(parent, name, F_OK, AT_SYMLINK_NOFOLLOW) != 0 &&
        errno == ENOENT &&
        faccessat(volume, "../" KEPT_VOLUME_ORIGIN, F_OK, AT_SYMLINK_NOFOLLOW) == 0 &&
        fstatat(volume, name, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
        (info.st_size == 0 || (extension != NULL && strcmp(extension, ".lock") == 0)) &&
        lstat(record, &info) == 0; /* without a record, this VM never had the file */
    close_keeping_errno(volume);
    close_keeping_errno(parent);
    return deleted;
}

static void delete_marker(const struct volume_links *links, const struct volume_link *link)
{
    const int volume = open_volume(links->mounts, link->volume);
    char record[VERSION_SIZE];

    (void)snprintf(record, sizeof record, RECORD, link->volume_index, link->file_index);
    (void)unlinkat(volume, strrchr(link->file, '/') + 1, 0);
    (void)unlink(record);
    close_keeping_errno(volume);
}

bool volume_links_have_deleted_marker(const struct volume_links *links)
{
    for (struct volume_link link = {0}; volume_links_next(links->vm, &link);) {
        if (is_deleted_marker(links, &link)) {
            return true;
        }
    }
    return false;
}

int volume_links_move_replacements(const struct volume_links *links)
{
    struct volume_link link = {0};
    struct file_copy copy;
    int cause = 0;

    while (volume_links_next(links->vm, &link)) {
        if (open_replacement(links, &link, &copy)) {
            cause = update_copy(&link, &copy) && put_link(links, &link) ? cause : errno;
            close_replacement(&copy);
        } else if (is_deleted_marker(links, &link)) {
            delete_marker(links, &link);
        }
    }
    return cause;
}

static bool is_script(const char *file)
{
    static const char *const extensions[] = {".php", ".inc", ".js", ".cjs", ".mjs", ".ts",
                                             ".py",  ".rb",  ".pl", ".lua", ".sh"};
    const char *extension = strrchr(file, '.');

    for (size_t i = 0; extension != NULL && i < FLY_ARRAY_COUNT(extensions); i++) {
        if (strcmp(extension, extensions[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* An interpreter resolves links, and a script would then seek its neighbours in the volume. */
static void replace_link_by_copy(const struct volume_links *links, const struct volume_link *link)
{
    const struct file_copy inward = {.from = open_volume(links->mounts, link->volume),
                                     .to = open_directory(links, link),
                                     .name = strrchr(link->file, '/') + 1,
                                     .to_ids = links->vm->ids};
    struct file_copy outward;
    struct stat info;

    if (fstatat(inward.to, inward.name, &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(info.st_mode) &&
        file_copy_run(&inward) && open_replacement(links, link, &outward)) {
        const struct version version = find_version(link, &outward);
        record_version(&version);
        close_replacement(&outward);
    }
    close_replacement(&inward);
}

static enum fly_status link_file(const struct volume_links *links, const struct volume_link *link,
                                 struct fly_error *error)
{
    const char *volume = text_of(link->volume, "path");
    char stored[PATH_MAX];
    struct stat info;

    if (links->overlay == NULL || link->file[0] != '/' ||
        !(links->vm->layers != NULL || start_script_path_below(link->file, "/app"))) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot link a file into the volume at %s: that needs an image, or a "
                             "file in /app and Linux 5.19",
                             volume);
    }
    (void)snprintf(stored, sizeof stored, UPPER "%s", path_in_overlay(links, link));
    if (lstat(stored, &info) == 0 || is_deleted(links, link)) {
        return FLY_OK;
    }
    if (!put_link(links, link)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot link %s into the volume at %s: %s", link->file, volume,
                             strerror(errno));
    }
    (void)snprintf(stored, sizeof stored, RECORD, link->volume_index, link->file_index);
    (void)!symlink("linked", stored);
    return FLY_OK;
}

enum fly_status volume_links_make(struct volume_links *links, const struct vm *vm,
                                  const struct volume_mounts *mounts, const char *overlay,
                                  struct fly_error *error)
{
    struct volume_link link = {0};

    links->vm = vm;
    links->mounts = mounts;
    links->overlay = overlay;
    while (volume_links_next(vm, &link)) {
        if (link_file(links, &link, error) != FLY_OK) {
            return error->status;
        }
    }
    return FLY_OK;
}

void volume_links_copy_scripts(const struct volume_links *links)
{
    for (struct volume_link link = {0}; volume_links_next(links->vm, &link);) {
        if (is_script(link.file) && !link.is_read_only) {
            replace_link_by_copy(links, &link);
        }
    }
}
