#include "node/platform/runtime/keeper/fs/volume_links.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/file_copy.h"
#include "node/platform/runtime/keeper/fs/link_conflicts.h"
#include "node/platform/runtime/keeper/fs/volume_bind.h"
#include "proto/base/check.h"
#include "proto/base/kept_volume.h"
#include "proto/base/start_script.h"

#define UPPER "data/upper"
#define RECORD "copied-%zu-%zu"
/* A second name of the link, whose change time tells when the program has replaced the link. */
#define WITNESS "data/link-%zu-%zu"
#define NEXT_IN_VM ".flylight-link"
#define NEXT_IN_VOLUME ".flylight-copy"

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

int volume_links_open_volume(const struct volume_links *links, const struct volume_link *link)
{
    return open_volume(links->mounts, link->volume);
}

/* The file's directory on the VM's disk. -1: errno. */
static int open_upper(const struct volume_links *links, const struct volume_link *link)
{
    const char *path = path_in_overlay(links, link);
    char directory[PATH_MAX];

    (void)snprintf(directory, sizeof directory, ".%.*s", (int)(strrchr(path, '/') + 1 - path),
                   path);
    return volume_open_beneath(UPPER, directory, O_RDONLY | O_DIRECTORY);
}

/* False: the program has put no regular file in the link's place. */
static bool open_replacement(const struct volume_links *links, const struct volume_link *link,
                             struct file_copy *out)
{
    const char *name = strrchr(link->file, '/') + 1;
    const int from = open_upper(links, link);
    struct stat info;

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

/* The versions (file_copy.h) when the VM's file and the volume's were last equal. They are 0 while
 * the VM has the link. A symbolic link in the keeper's directory stores them. */
struct record {
    uint64_t own;
    uint64_t shared;
    uint64_t next; /* of a copy that a killed child may have put into the volume */
};

static struct record read_record(const struct volume_link *link)
{
    char name[VERSION_SIZE];
    char text[VERSION_SIZE] = "";
    struct record record;
    char *rest = text;

    (void)snprintf(name, sizeof name, RECORD, link->volume_index, link->file_index);
    (void)!readlink(name, text, sizeof text - 1);
    record.own = strtoull(rest, &rest, 16);
    record.shared = strtoull(rest, &rest, 16);
    record.next = strtoull(rest, &rest, 16);
    return record;
}

/* A symbolic link of this size needs no block, so a full disk can store it. */
static void write_record(const struct volume_link *link, struct record record)
{
    char name[VERSION_SIZE];
    char text[VERSION_SIZE];

    (void)snprintf(name, sizeof name, RECORD, link->volume_index, link->file_index);
    (void)snprintf(text, sizeof text, "%" PRIx64 " %" PRIx64 " %" PRIx64, record.own, record.shared,
                   record.next);
    (void)unlink("copied-new");
    if (symlink(text, "copied-new") == 0) {
        (void)rename("copied-new", name);
    }
}

/* An unchanged file must not overwrite what a restore or another VM has put into the volume. */
static bool is_unsaved(const struct volume_link *link, const struct file_copy *copy)
{
    return read_record(link).own != file_copy_version(copy->from, copy->name) ||
           faccessat(copy->to, copy->name, F_OK, AT_SYMLINK_NOFOLLOW) != 0;
}

/* Whether the volume's file has a change that the program could not see. */
static bool has_unseen_change(const struct volume_link *link, const struct file_copy *copy)
{
    const struct record record = read_record(link);
    const uint64_t shared = file_copy_version(copy->to, copy->name);
    const int64_t changed_ns = file_copy_changed_ns(copy->to, copy->name);
    char witness[VERSION_SIZE];
    struct stat info;

    if (changed_ns == 0 || shared == record.shared || shared == record.next) {
        return false;
    }
    (void)snprintf(witness, sizeof witness, WITNESS, link->volume_index, link->file_index);
    return record.own != 0 || lstat(witness, &info) != 0 ||
           changed_ns > info.st_ctim.tv_sec * INT64_C(1000000000) + info.st_ctim.tv_nsec;
}

/* The lock excludes other keepers until `copy` is closed. False: errno, as in file_copy_run. */
static bool update_copy(const struct volume_link *link, const struct file_copy *copy)
{
    if (!is_unsaved(link, copy)) {
        return true;
    }
    (void)flock(copy->to, LOCK_EX);
    const uint64_t own = file_copy_version(copy->from, copy->name);
    if (!file_copy_run(copy, NEXT_IN_VOLUME)) {
        return false;
    }
    const struct record record = {.own = read_record(link).own,
                                  .shared = file_copy_version(copy->to, copy->name),
                                  .next = file_copy_version(copy->to, NEXT_IN_VOLUME)};
    if (has_unseen_change(link, copy) &&
        !file_copy_is_equal(copy->to, copy->name, NEXT_IN_VOLUME) &&
        !link_conflicts_keep(copy->to, copy->name)) {
        return false;
    }
    write_record(link, record);
    if (!file_copy_commit(copy->to, NEXT_IN_VOLUME, copy->name)) {
        return false;
    }
    write_record(link, (struct record){.own = own, .shared = record.next});
    return true;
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
            (void)!fchownat(parent, name, ids, ids, AT_SYMLINK_NOFOLLOW);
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

/* `name` is that of the link in its directory. */
static void add_witness(const struct volume_links *links, const struct volume_link *link,
                        const char *name)
{
    const int upper = open_upper(links, link);
    char witness[VERSION_SIZE];

    (void)snprintf(witness, sizeof witness, WITNESS, link->volume_index, link->file_index);
    (void)unlink(witness);
    (void)!linkat(upper, name, AT_FDCWD, witness, 0);
    close_keeping_errno(upper);
}

/* Creates the link as NEXT_IN_VM. False: errno. */
static bool prepare_link(const struct volume_links *links, const struct volume_link *link,
                         int parent)
{
    const uint32_t ids = links->vm->ids;
    char target[PATH_MAX];

    (void)snprintf(target, sizeof target, "%s%s", text_of(link->volume, "path"),
                   strrchr(link->file, '/'));
    (void)unlinkat(parent, NEXT_IN_VM, 0);
    if (symlinkat(target, parent, NEXT_IN_VM) != 0 ||
        fchownat(parent, NEXT_IN_VM, ids, ids, AT_SYMLINK_NOFOLLOW) != 0) {
        return false;
    }
    add_witness(links, link, NEXT_IN_VM);
    return true;
}

/* Replaces whatever the overlay has at the file's path. False: errno. */
static bool put_link(const struct volume_links *links, const struct volume_link *link)
{
    const char *name = strrchr(link->file, '/') + 1;
    const int parent = open_directory(links, link);
    const bool made = parent >= 0 && prepare_link(links, link, parent) &&
                      renameat(parent, NEXT_IN_VM, parent, name) == 0;

    if (made) {
        file_copy_delete_journals(parent, name);
        write_record(link, (struct record){0});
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

/* An interpreter resolves links, and a script would then seek its neighbours in the volume. So this
 * copies the script to NEXT_IN_VM. False: errno. */
static bool prepare_script(const struct volume_links *links, const struct volume_link *link,
                           int parent, struct record *record)
{
    const struct file_copy inward = {.from = open_volume(links->mounts, link->volume),
                                     .to = parent,
                                     .name = strrchr(link->file, '/') + 1,
                                     .to_ids = links->vm->ids};

    record->shared = file_copy_version(inward.from, inward.name);
    const bool copied = file_copy_run(&inward, NEXT_IN_VM);
    if (copied) {
        const int upper = open_upper(links, link);
        record->own = file_copy_version(upper, NEXT_IN_VM);
        close_keeping_errno(upper);
    }
    close_keeping_errno(inward.from);
    return copied;
}

static void replace_link_by_copy(const struct volume_links *links, const struct volume_link *link)
{
    const char *name = strrchr(link->file, '/') + 1;
    const int parent = open_directory(links, link);
    struct record record = {0};
    struct stat info;

    if (fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(info.st_mode) &&
        prepare_script(links, link, parent, &record) &&
        file_copy_commit(parent, NEXT_IN_VM, name)) {
        write_record(link, record);
    }
    close_keeping_errno(parent);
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
    const bool exists = lstat(stored, &info) == 0;
    if (exists && S_ISLNK(info.st_mode)) { /* an older keeper may have made it */
        add_witness(links, link, strrchr(link->file, '/') + 1);
        write_record(link, (struct record){0});
    }
    if (exists || is_deleted(links, link)) {
        return FLY_OK;
    }
    if (!put_link(links, link)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot link %s into the volume at %s: %s", link->file, volume,
                             strerror(errno));
    }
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

/* --- while the program runs --- */

/* The kernel refuses a read lease on such a file. It signals the end of a lease, and a process
 * ignores SIGURG. */
static bool is_open_for_writing(int directory, const char *name)
{
    const int fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const bool is_open =
        fd < 0 || fcntl(fd, F_SETSIG, SIGURG) != 0 || fcntl(fd, F_SETLEASE, F_RDLCK) != 0;

    close_keeping_errno(fd);
    return is_open;
}

/* A program would go on writing to an open file that has lost its name, and a database cannot
 * change places together with its journal. */
static bool may_refresh(const struct volume_link *link, const struct file_copy *copy)
{
    return !is_unsaved(link, copy) && has_unseen_change(link, copy) &&
           file_copy_is_single(copy->from, copy->name) &&
           !is_open_for_writing(copy->from, copy->name);
}

/* Gives the program the volume's version. The program may save at any moment, so this examines the
 * program's file after it has left its place, and puts a changed file back. */
static void refresh(const struct volume_links *links, const struct volume_link *link,
                    const struct file_copy *copy)
{
    const int parent = open_directory(links, link);
    struct record record = {0};
    const bool prepared = is_script(link->file) ? prepare_script(links, link, parent, &record)
                                                : prepare_link(links, link, parent);
    const uint64_t offered = file_copy_version(copy->from, NEXT_IN_VM);

    if (prepared && may_refresh(link, copy) &&
        renameat2(parent, NEXT_IN_VM, parent, copy->name, RENAME_EXCHANGE) == 0) {
        if (!is_open_for_writing(copy->from, NEXT_IN_VM) &&
            file_copy_version(copy->from, NEXT_IN_VM) == read_record(link).own) {
            write_record(link, record);
        } else if (renameat2(parent, NEXT_IN_VM, parent, copy->name, RENAME_EXCHANGE) == 0 &&
                   file_copy_version(copy->from, NEXT_IN_VM) != offered) {
            (void)renameat(parent, NEXT_IN_VM, parent, copy->name); /* it has saved once more */
        }
    }
    file_copy_delete(parent, NEXT_IN_VM);
    close_keeping_errno(parent);
}

/* Closes the directory. */
static void watch_directory(int inotify, int directory)
{
    char path[VERSION_SIZE];

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", directory);
    (void)inotify_add_watch(inotify, path, IN_CLOSE_WRITE | IN_MOVED_TO | IN_ONESHOT);
    close_keeping_errno(directory);
}

void volume_links_watch(const struct volume_links *links, int inotify)
{
    const int top = open(links->overlay, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    char directory[PATH_MAX];

    for (struct volume_link link = {0}; volume_links_next(links->vm, &link);) {
        const char *path = path_in_overlay(links, &link);
        if (link.file_index == 1) { /* the files of a volume are neighbours */
            (void)snprintf(directory, sizeof directory, "%.*s",
                           (int)(strrchr(path, '/') + 1 - path), path);
            watch_directory(inotify, volume_open_in_image(top, directory, O_DIRECTORY));
            watch_directory(inotify, open_volume(links->mounts, link.volume));
        }
    }
    close_keeping_errno(top);
}

bool volume_links_have_outdated_copy(const struct volume_links *links)
{
    struct volume_link link = {0};
    struct file_copy copy;
    bool found = false;

    while (!found && volume_links_next(links->vm, &link)) {
        if (open_replacement(links, &link, &copy)) {
            found = is_unsaved(&link, &copy) || may_refresh(&link, &copy);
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
        if (may_refresh(&link, &copy)) {
            refresh(links, &link, &copy);
        } else if (!update_copy(&link, &copy) && (cause == 0 || cause == EAGAIN)) {
            cause = errno;
        }
        close_replacement(&copy);
    }
    return cause;
}
