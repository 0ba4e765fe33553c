/*
 * seed - merges a directory of the project into a volume (merge.h). Beside `data`, the volume has:
 *
 *   seed.manifest   the project's files at the previous merge
 *   seed.first      the attributes of the first copy, which name the files that are data
 *   seed.created    in a kept directory: the project's paths that the app had first
 *   seed.new/       the next merge while it is prepared: its plan, its manifest, and the new file
 *                   of the plan's entry N under the name N. A first copy also has its attributes.
 *   seed.ready/     the same, once it is on the disk. A merge that was interrupted from here on is
 *                   finished by the next one, so no VM starts with half of a database.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/attributes.h"
#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/manifest.h"
#include "node/platform/runtime/layer/volume/removed.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/id.h"
#include "proto/base/kept_volume.h"
#include "proto/model/container/untracked.h"
#include "proto/model/seed_attributes.h"

#define MANIFEST KEPT_VOLUME_MANIFEST
#define FIRST "seed.first"
#define CREATED "seed.created"
#define NEW "seed.new"
#define READY "seed.ready"
#define CONFLICT_SUFFIX ".flylight-new"
#define CAUSE(name) FLY__V1__UNUSED_EDIT_CAUSE__UNUSED_EDIT_CAUSE_##name

enum { PROJECT = STDIN_FILENO, NOTES_MAX = 20, STAGED_SIZE = 48, START_BYTES = 512 };

struct seed {
    int data;
    bool is_kept; /* the project is the directory of the release that the volume covers */
    struct manifest base;
    struct manifest project;
    struct manifest created;
    struct manifest plan;
    struct report report;
    size_t removed;
    bool has_listed_data; /* this run has created FIRST */
};

static void note(struct seed *s, const char *path, Fly__V1__UnusedEditCause cause, const char *text)
{
    report_unused(&s->report, path, cause);
    if (s->report.unused_count <= NOTES_MAX) {
        (void)printf("%.200s %s\n", path, text);
    }
}

/* --- planning --- */

static bool has_marker(int data, const char *path, size_t directory_size)
{
    char marker[PATH_MAX + NAME_MAX];

    for (const char *const *name = merge_database_markers; *name != NULL; name++) {
        (void)snprintf(marker, sizeof marker, "%.*s%s", (int)directory_size, path, *name);
        const int fd = beneath_open(data, marker, O_PATH);
        if (fd >= 0) {
            (void)close(fd);
            return true;
        }
    }
    return false;
}

static bool is_in_database(int data, const char *path)
{
    char main_file[PATH_MAX];
    uint8_t start[START_BYTES];

    for (size_t size = 0; path[size] != '\0' && !merge_is_configuration(path); size++) {
        if ((size == 0 || path[size - 1] == '/') && has_marker(data, path, size)) {
            return true;
        }
    }
    (void)snprintf(main_file, sizeof main_file, "%.*s", (int)merge_main_file(path), path);
    const int fd = beneath_open(data, main_file, O_RDONLY | O_NONBLOCK);
    if (fd < 0) {
        return false;
    }
    const ssize_t size = pread(fd, start, sizeof start, 0);
    (void)close(fd);
    return size >= 0 && merge_is_database_file(main_file, start, (size_t)size);
}

static void stage_file(const char *path, uint8_t kind, const char *staged)
{
    const int from = beneath_open(PROJECT, path, O_RDONLY);
    const int to =
        open(staged, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kind == MERGE_PROGRAM ? 0755 : 0644);
    ssize_t sent = from >= 0 && to >= 0 ? 1 : -1;

    while (sent > 0) {
        sent = sendfile(to, from, NULL, 1 << 30);
    }
    tool_check(sent == 0 && close(to) == 0 && close(from) == 0, path);
}

static void stage(struct seed *s, const char *path, const struct merge_version *version,
                  enum merge_action action)
{
    char staged[STAGED_SIZE];
    char target[PATH_MAX] = "";

    (void)snprintf(staged, sizeof staged, NEW "/%zu", s->plan.count);
    manifest_add(&s->plan, path, version, action);
    if (version->kind == MERGE_LINK) {
        tool_check(readlinkat(PROJECT, path, target, sizeof target - 1) > 0 &&
                       symlink(target, staged) == 0,
                   path);
    } else if (version->kind == MERGE_FILE || version->kind == MERGE_PROGRAM) {
        stage_file(path, version->kind, staged);
    }
}

static bool is_in_volume(const struct seed *s, const char *path)
{
    return manifest_read_version(s->data, path, false).kind != MERGE_ABSENT;
}

static struct merge_history find_history(const struct seed *s, const char *path)
{
    struct merge_history history = {.created =
                                        manifest_find(&s->created, path)->kind != MERGE_ABSENT};
    char parent[PATH_MAX];

    for (const char *slash = path;
         !history.deleted_parent && (slash = strchr(slash + 1, '/')) != NULL;) {
        (void)snprintf(parent, sizeof parent, "%.*s", (int)(slash - path), path);
        history.deleted_parent =
            manifest_find(&s->base, parent)->kind != MERGE_ABSENT && !is_in_volume(s, parent);
    }
    return history;
}

/* Users copy uploads into the project, and a rollback must not remove those. */
static void plan_created(const struct seed *s)
{
    struct manifest next = {.count = 0};

    for (size_t i = 0; i < s->project.count; i++) {
        const struct manifest_entry *e = &s->project.entries[i];
        if (manifest_find(&s->created, e->path)->kind != MERGE_ABSENT ||
            (manifest_find(&s->base, e->path)->kind == MERGE_ABSENT && is_in_volume(s, e->path))) {
            manifest_add(&next, e->path, &e->version, MERGE_KEEP);
        }
    }
    manifest_save(&next, NEW "/created");
    manifest_fini(&next);
}

static void plan_path(struct seed *s, const char *path)
{
    const struct merge_version *base = manifest_find(&s->base, path);
    const struct merge_version *project = manifest_find(&s->project, path);

    if (!merge_has_changed(base, project)) {
        return;
    }
    const bool in_database = is_in_database(s->data, path);
    const struct merge_version volume = manifest_read_version(s->data, path, !in_database);
    enum merge_action action = merge_decide(base, project, &volume, in_database);
    if (s->is_kept) {
        action = merge_correct_for_kept(action, base, project, &volume, find_history(s, path));
    }
    if (action == MERGE_PROTECTED) {
        note(s, path, CAUSE(DATABASE),
             "belongs to a database, so the project's version is not used");
    } else if (action == MERGE_CONFLICT && project->kind == MERGE_DIRECTORY) {
        note(s, path, CAUSE(BLOCKED),
             "is a directory in the project, but the service has a file there");
    } else if (action == MERGE_CONFLICT &&
               s->is_kept) { /* a web server would serve a copy as text */
        note(s, path, CAUSE(CONFLICT),
             "was changed by both the app and the project: the app's version stays");
    } else if (action != MERGE_KEEP) {
        stage(s, path, project, action);
    }
}

static bool brings_first_attributes(void)
{
    return access(MANIFEST, F_OK) != 0 && faccessat(PROJECT, SEED_ATTRIBUTES_FILE, F_OK, 0) == 0;
}

static void plan_removals(struct seed *s)
{
    struct manifest data = {.count = 0};

    attributes_list_data(&data, FIRST);
    for (size_t i = s->base.count; i-- > 0;) { /* a directory goes after its contents */
        const char *path = s->base.entries[i].path;
        if (manifest_find(&s->project, path)->kind == MERGE_ABSENT &&
            manifest_find(&data, path)->kind == MERGE_ABSENT) {
            plan_path(s, path);
        }
    }
    manifest_fini(&data);
}

static void plan(struct seed *s)
{
    tool_check(mkdir(NEW, 0700) == 0, "cannot write to the volume");
    if (brings_first_attributes()) {
        stage_file(SEED_ATTRIBUTES_FILE, MERGE_FILE, NEW "/first");
        tool_check(!beneath_is_empty(s->data) || link(NEW "/first", NEW "/attributes") == 0,
                   "cannot write to the volume"); /* imported files keep their own attributes */
    }
    if (s->is_kept) {
        plan_created(s);
    }
    plan_removals(s);
    for (size_t i = 0; i < s->project.count; i++) {
        plan_path(s, s->project.entries[i].path);
    }
    manifest_save(&s->plan, NEW "/plan");
    manifest_save(&s->project, NEW "/manifest");
    removed_save(s->data, &s->plan, &s->report);
    manifest_fini(&s->plan);
    beneath_sync();
    tool_check(rename(NEW, READY) == 0, "cannot write to the volume");
}

/* --- applying: each step may be repeated. False: errno. --- */

/* A replaced file keeps the owner and the permissions that the service gave it. */
static bool put_file(int directory, const char *name, const char *staged, uint8_t kind)
{
    struct stat old;
    const bool exists = fstatat(directory, name, &old, AT_SYMLINK_NOFOLLOW) == 0;

    if (exists && S_ISREG(old.st_mode) && kind != MERGE_LINK) {
        const mode_t executable = kind == MERGE_PROGRAM ? (old.st_mode & 0444) >> 2 : 0;
        if (chown(staged, old.st_uid, old.st_gid) != 0 ||
            chmod(staged, (old.st_mode & 0666) | executable) != 0) {
            return false;
        }
    } else if (!beneath_inherit_owner(directory, AT_FDCWD, staged)) {
        return false;
    }
    if (exists && S_ISDIR(old.st_mode)) {
        (void)unlinkat(directory, name, AT_REMOVEDIR);
    }
    return renameat(AT_FDCWD, staged, directory, name) == 0;
}

static bool apply_in(struct seed *s, const struct manifest_entry *e, int directory,
                     const char *name, const char *staged)
{
    char beside[NAME_MAX + sizeof CONFLICT_SUFFIX];

    if (e->action == MERGE_REMOVE) {
        const bool removed =
            unlinkat(directory, name, 0) == 0 || unlinkat(directory, name, AT_REMOVEDIR) == 0;
        s->removed += removed;
        return removed || errno == ENOENT || errno == ENOTEMPTY;
    }
    if (e->version.kind == MERGE_DIRECTORY) {
        (void)unlinkat(directory, name, 0);
        return mkdirat(directory, name, 0755) == 0
                   ? beneath_inherit_owner(directory, directory, name)
                   : errno == EEXIST;
    }
    if (faccessat(AT_FDCWD, staged, F_OK, AT_SYMLINK_NOFOLLOW) != 0) {
        return true;
    }
    if (e->action == MERGE_WRITE) {
        return put_file(directory, name, staged, e->version.kind);
    }
    note(s, e->path, CAUSE(CONFLICT),
         "was changed by both the service and the project: the service's version stays, and the "
         "project's has the suffix " CONFLICT_SUFFIX);
    (void)snprintf(beside, sizeof beside, "%s" CONFLICT_SUFFIX, name);
    return put_file(directory, beside, staged, e->version.kind);
}

/* An owner that the path shares with its parent stays inherited, because an entrypoint may have
 * given the whole directory to the app's user. */
static void take_attributes(const struct seed *s, const char *path, const char *parent)
{
    const int fd = beneath_open(s->data, path, O_RDONLY | O_NONBLOCK);
    struct stat own;
    struct stat above;

    if (fd < 0) {
        return;
    }
    if (fstatat(PROJECT, path, &own, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISLNK(own.st_mode) &&
        fstatat(PROJECT, parent, &above, AT_EMPTY_PATH) == 0) {
        const bool inherits = own.st_uid == above.st_uid && own.st_gid == above.st_gid;
        tool_check((inherits || fchown(fd, own.st_uid, own.st_gid) == 0) &&
                       fchmod(fd, own.st_mode & ALLPERMS) == 0,
                   path);
    }
    (void)close(fd);
}

static void apply_entry(struct seed *s, size_t index)
{
    const struct manifest_entry *e = &s->plan.entries[index];
    const char *slash = strrchr(e->path, '/');
    char parent[PATH_MAX];
    char staged[STAGED_SIZE];

    (void)snprintf(parent, sizeof parent, "%.*s", slash != NULL ? (int)(slash - e->path) : 0,
                   e->path);
    (void)snprintf(staged, sizeof staged, READY "/%zu", index);
    const bool is_new = s->is_kept && e->action == MERGE_WRITE && !is_in_volume(s, e->path);
    const int directory = e->action == MERGE_REMOVE
                              ? beneath_open(s->data, parent, O_RDONLY | O_DIRECTORY)
                              : beneath_make_directories(s->data, parent);
    if (directory < 0 || !apply_in(s, e, directory, slash != NULL ? slash + 1 : e->path, staged)) {
        tool_check(errno == ENOENT || errno == ENOTDIR || errno == ELOOP || errno == EISDIR ||
                       errno == ENAMETOOLONG,
                   e->path);
        if (e->action != MERGE_REMOVE) {
            note(s, e->path, CAUSE(BLOCKED),
                 "is not updated, because the service's files are in the way");
        }
    } else if (is_new) {
        take_attributes(s, e->path, parent);
    }
    if (directory >= 0) {
        (void)close(directory);
    }
}

static void apply(struct seed *s)
{
    s->removed = 0;
    if (!manifest_load(&s->plan, READY "/plan")) {
        return;
    }
    for (size_t i = 0; i < s->plan.count; i++) {
        apply_entry(s, i);
    }
    if (s->removed > 0) {
        (void)printf("files and directories removed because the project no longer has them: %zu\n",
                     s->removed);
    }
    attributes_apply(s->data, READY "/attributes");
    manifest_fini(&s->plan);
    tool_check((rename(READY "/first", FIRST) == 0 || errno == ENOENT) &&
                   (rename(READY "/created", CREATED) == 0 || errno == ENOENT) &&
                   (rename(READY "/manifest", MANIFEST) == 0 || errno == ENOENT) &&
                   rename(READY, NEW) == 0,
               "cannot write to the volume");
    beneath_remove_tree(NEW);
    beneath_sync();
}

/* Lets a plan tell which files the next merge would remove. */
static void list_followed(struct seed *s)
{
    struct manifest data = {.count = 0};

    attributes_list_data(&data, FIRST);
    for (size_t i = 0; i < s->project.count; i++) {
        const struct manifest_entry *e = &s->project.entries[i];
        if (e->version.kind != MERGE_DIRECTORY &&
            manifest_find(&data, e->path)->kind == MERGE_ABSENT &&
            manifest_find(&s->created, e->path)->kind == MERGE_ABSENT &&
            (s->report.followed_count >= REPORT_FOLLOWED_MAX ||
             !is_in_database(s->data, e->path))) {
            report_followed(&s->report, e->path);
        }
    }
    manifest_fini(&data);
}

/* An unchanged project writes nothing, so a service with a full volume still starts. */
static bool differs(const struct seed *s)
{
    bool changed = s->base.count != s->project.count;

    for (size_t i = 0; i < s->project.count && !changed; i++) {
        const struct manifest_entry *e = &s->project.entries[i];
        changed = merge_has_changed(manifest_find(&s->base, e->path), &e->version);
    }
    return changed;
}

static void take_from_root(int data, const char *path, uid_t uid, gid_t gid)
{
    const int fd = beneath_open(data, path, O_PATH | O_NOFOLLOW);
    struct stat info;
    const bool of_root = fd >= 0 && fstat(fd, &info) == 0 && info.st_uid == 0;

    tool_check(!of_root || fchownat(fd, "", uid, gid, AT_EMPTY_PATH) == 0, path);
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* The project's files go to the first writer that is not root, in whatever order services start.
 * The root directory changes last, so that an interrupted run is repeated. */
static void hand_over(const struct seed *s, uid_t uid, gid_t gid)
{
    struct stat info;

    if (uid == 0 || fstat(s->data, &info) != 0 || info.st_uid != 0) {
        return;
    }
    for (size_t i = 0; i < s->project.count; i++) {
        take_from_root(s->data, s->project.entries[i].path, uid, gid);
    }
    take_from_root(s->data, "", uid, gid);
}

static bool has_files(const struct manifest *m)
{
    for (size_t i = 0; i < m->count; i++) {
        if (m->entries[i].version.kind != MERGE_DIRECTORY) {
            return true;
        }
    }
    return false;
}

static bool is_emptied(void)
{
    char record[sizeof SEED_ATTRIBUTES_EMPTIED];
    const int fd = beneath_open(PROJECT, SEED_ATTRIBUTES_FILE, O_RDONLY | O_NONBLOCK);

    if (fd < 0) {
        return false;
    }
    const ssize_t size = read(fd, record, sizeof record);
    (void)close(fd);
    return size == sizeof record && memcmp(record, SEED_ATTRIBUTES_EMPTIED, sizeof record) == 0;
}

static void merge(struct seed *s, uid_t uid, gid_t gid)
{
    const bool merges = differs(s) || brings_first_attributes();
    if (merges) {
        plan(s);
        apply(s);
        manifest_fini(&s->created);
        (void)manifest_load(&s->created, CREATED);
    }
    list_followed(s);
    report_store(&s->report, merges || s->has_listed_data); /* a restored volume has none */
    hand_over(s, uid, gid);
    if (s->report.unused_count > NOTES_MAX) {
        (void)printf("%u more files of the project are not updated\n",
                     s->report.unused_count - NOTES_MAX);
    }
    if (s->report.trash_id[0] != '\0') {
        (void)printf("the removed files are in the trash: flyrpc trash restore %s\n",
                     s->report.trash_id);
    }
    manifest_fini(&s->base);
    manifest_fini(&s->created);
    manifest_fini(&s->project);
}

void volume_seed(char **arguments)
{
    struct seed s = {.data = beneath_open_directory("data")};

    beneath_remove_tree(NEW);
    apply(&s);
    (void)manifest_load(&s.base, MANIFEST);
    manifest_scan(&s.project, PROJECT);
    /* A rollback to a release whose directory began empty leaves the files. */
    if (!has_files(&s.project) && has_files(&s.base) && !is_emptied()) {
        manifest_fini(&s.project);
        (void)manifest_load(&s.project, MANIFEST);
    }
    merge(&s, (uid_t)strtoul(arguments[0], NULL, 10), (gid_t)strtoul(arguments[1], NULL, 10));
}

/* The first copy may be from an earlier release, whose untracked files are unknown. So each of its
 * files is data, unless git tracks it in this release. False: errno. */
static bool list_data(const struct seed *s, const struct untracked *untracked)
{
    FILE *records = fopen(NEW, "we");
    struct stat info;

    if (records == NULL) {
        return false;
    }
    for (size_t i = 0; i < s->base.count; i++) {
        const struct manifest_entry *e = &s->base.entries[i];
        if (e->version.kind != MERGE_DIRECTORY &&
            (manifest_find(&s->project, e->path)->kind == MERGE_ABSENT ||
             fstatat(PROJECT, e->path, &info, AT_SYMLINK_NOFOLLOW) != 0 ||
             untracked_may_have(untracked, e->path, (uint64_t)info.st_size))) {
            (void)fprintf(records, SEED_ATTRIBUTES_DATA "%s%c", e->path, '\0');
        }
    }
    const bool written =
        fflush(records) == 0 && ferror(records) == 0 && fsync(fileno(records)) == 0;
    return fclose(records) == 0 && written && rename(NEW, FIRST) == 0;
}

/* `untracked` is NULL outside git. */
static void follow(const struct untracked *untracked, char *const *inner_mounts)
{
    struct seed s = {.data = beneath_open_directory("data"), .is_kept = true};

    beneath_remove_tree(NEW);
    apply(&s);
    (void)manifest_load(&s.base, MANIFEST);
    (void)manifest_load(&s.created, CREATED);
    manifest_omit(&s.base, inner_mounts);
    manifest_scan_release(&s.project, PROJECT, inner_mounts);
    if (untracked != NULL && access(FIRST, F_OK) != 0) {
        s.has_listed_data = list_data(&s, untracked);
        tool_check(s.has_listed_data || !differs(&s), "cannot write to the volume");
    }
    merge(&s, 0, 0);
}

void volume_follow(char **arguments)
{
    follow(NULL, arguments + 1);
}

void volume_follow_checkout(char **arguments)
{
    struct untracked untracked = {.size = strlen(arguments[1]) / 2};

    if (untracked.size == 0 || untracked.size > sizeof untracked.bits ||
        !fly_hex_decode(arguments[1], strlen(arguments[1]), untracked.bits, untracked.size)) {
        tool_fail("the list of untracked files is damaged");
    }
    follow(&untracked, arguments + 2);
}
