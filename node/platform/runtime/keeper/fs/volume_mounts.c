#include "node/platform/runtime/keeper/fs/volume_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/state.h"
#include "node/platform/runtime/keeper/fs/sync_note.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/fs/volume_bind.h"
#include "node/platform/runtime/keeper/fs/volume_image.h"
#include "proto/base/check.h"
#include "proto/base/disk_space.h"

/* This VM is the first to mount that volume. The mark outlasts further attempts to start. */
#define NEW_VOLUME_MARK "new-volume-%zu"

enum { PATH_SIZE = 64, TEXT_SIZE = 400, FIRST_PROBE_MS = 250 };

static const char *text_of(const json_t *entry, const char *key)
{
    return json_string_value(json_object_get(entry, key));
}

static void disk_path(const struct volume_mounts *m, const struct mounted_volume *v,
                      char out[static PATH_SIZE])
{
    (void)snprintf(out, PATH_SIZE, VOLUME_DISK, (size_t)(v - m->list));
}

static struct mounted_volume *find(const struct volume_mounts *m, const char *image)
{
    for (size_t i = 0; i < m->count; i++) {
        if (strcmp(m->list[i].image, image) == 0) {
            return &m->list[i];
        }
    }
    return NULL;
}

/* --- attaching --- */

static bool keeper_lives(const char *vm)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "../%.32s/lock", vm);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const bool lives = fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    if (fd >= 0) {
        (void)close(fd);
    }
    return lives;
}

static bool has_predecessor(void)
{
    glob_t found;
    bool lives = false;

    if (glob(VOLUME_AFTER "*", GLOB_NOSORT, NULL, &found) != 0) {
        return false;
    }
    for (size_t i = 0; i < found.gl_pathc && !lives; i++) {
        lives = keeper_lives(found.gl_pathv[i] + strlen(VOLUME_AFTER));
    }
    globfree(&found);
    return lives;
}

/* An imported image may have a symbolic link there, which would lead to the host's files. On a
 * frozen volume, mkdir would wait even if the directory exists. */
static bool make_data_directory(const char *path)
{
    struct stat info;

    if (lstat(path, &info) != 0 &&
        ((mkdir(path, 0755) != 0 && errno != EEXIST) || lstat(path, &info) != 0)) {
        return false;
    }
    errno = ENOTDIR;
    return S_ISDIR(info.st_mode);
}

static bool is_new(const char *image, size_t index)
{
    struct volume_image found;
    char mark[PATH_SIZE];

    (void)snprintf(mark, sizeof mark, NEW_VOLUME_MARK, index);
    if (volume_image_read(AT_FDCWD, image, &found) && found.never_mounted) {
        (void)mknod(mark, S_IFREG | 0600, 0);
    }
    return found.never_mounted || access(mark, F_OK) == 0;
}

static bool start_probe(struct mounted_volume *v, volume_probe_check *check,
                        void (*confirmed)(struct volume_probe *probe))
{
    return volume_probe_start(&v->probe, v->mounts->setup.children, &v->thin, check, confirmed);
}

static void on_read_only(struct volume_probe *probe)
{
    FLY_CONTAINER(probe, struct mounted_volume, probe)->was_read_only = true;
}

/* False: errno. */
static bool attach(struct volume_mounts *m, const json_t *entry)
{
    struct mounted_volume *v = &m->list[m->count];
    struct volume_image image;
    char path[PATH_SIZE];
    char data[PATH_SIZE + 8];

    *v = (struct mounted_volume){
        .mounts = m, .image = text_of(entry, "source"), .path = text_of(entry, "path")};
    disk_path(m, v, path);
    v->is_new = is_new(v->image, m->count);
    v->lock = mkdir(path, 0755) == 0
                  ? volume_mount(v->image, path, json_is_true(json_object_get(entry, "shared")))
                  : -1;
    if (v->lock < 0) {
        return false;
    }
    m->count++;
    if (!volume_image_read(AT_FDCWD, v->image, &image)) {
        return false;
    }
    v->nested = image.nested;
    v->is_thin = image.thin;
    if (!thin_open_shared(&v->thin, v->image, path) && image.thin) {
        return false;
    }
    if (!start_probe(v, thin_refuses_writes, on_read_only)) {
        return false;
    }
    volume_probe_await(&v->probe, FIRST_PROBE_MS); /* a later refusal causes a remount */
    if (v->was_read_only) {
        errno = EROFS;
        return false;
    }
    (void)snprintf(data, sizeof data, "%s/data", path);
    return !image.nested || make_data_directory(data);
}

/* The image of a volume with a standby is an export, which ends whenever the host's lease does. A
 * failure here would be final for a new VM, such as the one that a failover starts. Keeps errno. */
static bool lacks_export(const char *image, int cause)
{
    char path[PATH_MAX];
    const bool lacks = (cause == ENOENT || cause == ENOTCONN || cause == ECONNABORTED) &&
                       access(volume_beside(image, VOLUME_STANDBY, path), F_OK) == 0;

    errno = cause;
    return lacks;
}

enum fly_status volume_mounts_attach(struct volume_mounts *m, const struct vm *vm,
                                     struct fly_error *error)
{
    const size_t entries = json_array_size(vm->volumes);
    struct stat info;

    if (entries > 0 && has_predecessor()) {
        return fly_error_set(error, FLY_ABORTED,
                             "waiting for its volumes: their previous VM is still stopping");
    }
    m->list = calloc(entries + 1, sizeof *m->list);
    FLY_CHECK(m->list != NULL);
    for (size_t i = 0; i < entries; i++) {
        const json_t *entry = json_array_get(vm->volumes, i);
        const char *source = text_of(entry, "source");
        const bool exists = stat(source, &info) == 0;
        if (exists && (S_ISDIR(info.st_mode) || find(m, source) != NULL || attach(m, entry))) {
            continue;
        }
        if (lacks_export(source, errno)) {
            return fly_error_set(error, FLY_ABORTED,
                                 "waiting for volume %s: its standby's tracker is restarting",
                                 text_of(entry, "path"));
        }
        if (!exists && errno == ENOENT) {
            continue; /* volume_bind names what is missing */
        }
        if (errno == EROFS && find(m, source) != NULL) {
            m->awaits_writable = true;
            return fly_error_set(error, FLY_ABORTED,
                                 STATE_VOLUME_READ_ONLY
                                 "%s; waiting until the other VMs that use it have stopped",
                                 text_of(entry, "path"));
        }
        if (errno != EAGAIN && errno != EBUSY) {
            return fly_error_set(error, FLY_UNAVAILABLE, "a volume cannot be mounted: %s",
                                 strerror(errno));
        }
        return fly_error_set(
            error, FLY_ABORTED,
            "waiting for volume %s: its previous VM is still stopping, or it is being copied",
            text_of(entry, "path"));
    }
    for (size_t i = 0; i < m->count; i++) {
        m->list[i].thin.yields = vm->builder && m->list[i].is_thin;
    }
    return FLY_OK;
}

/* --- space --- */

static bool has_failed(const struct mounted_volume *v)
{
    return v->was_read_only || (v->thin.open && thin_has_failed(&v->thin));
}

static void report_lost_writes(struct mounted_volume *v, const char *cause)
{
    char text[TEXT_SIZE];

    v->lost_writes = true;
    (void)snprintf(text, sizeof text, "writes to the volume at %s have failed%s", v->path, cause);
    output_say(v->mounts->setup.output, text);
}

static void on_lost_writes(struct volume_probe *probe)
{
    struct mounted_volume *v = FLY_CONTAINER(probe, struct mounted_volume, probe);

    report_lost_writes(v, " on the host");
    loop_set(v->mounts->loop, &v->mounts->check, 0);
}

static void on_committed(struct volume_probe *probe)
{
    FLY_CONTAINER(probe, struct mounted_volume, probe)->thin.checked_syncs++;
}

static void check_writes(struct mounted_volume *v)
{
    if (v->is_thin && thin_has_warned(&v->thin) && !v->lost_writes) {
        if (v->thin.host_full || v->told_full) {
            report_lost_writes(v, ": the host is out of disk space");
        } else {
            v->has_unchecked_warning = true;
        }
    }
    if (!v->thin.open || volume_probe_is_running(&v->probe)) {
        return;
    }
    if (v->has_unchecked_warning) {
        v->has_unchecked_warning = !start_probe(v, thin_has_lost_writes, on_lost_writes);
    } else if (thin_has_unchecked_sync(&v->thin) &&
               start_probe(v, thin_commits_write, on_committed)) {
        v->thin.checked_syncs = v->thin.syncs;
    }
}

/* Returns the milliseconds until the next check. */
static int64_t check_volume(struct volume_mounts *m, struct mounted_volume *v)
{
    char path[PATH_SIZE];
    char text[TEXT_SIZE];
    struct statvfs fs;

    disk_path(m, v, path);
    if (statvfs(path, &fs) == 0) {
        volume_write_usage(v->lock, (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize);
    }
    const int64_t interval_ms = v->is_thin ? thin_limit(&v->thin) : DISK_SPACE_INTERVAL_MAX_MS;
    if (!v->told_failed && has_failed(v)) {
        v->told_failed = true;
        (void)snprintf(text, sizeof text,
                       "the volume at %s is read-only after a write error on the host", v->path);
        output_say(m->setup.output, text);
    }
    check_writes(v);
    if (v->thin.host_full && !v->told_full) {
        (void)snprintf(text, sizeof text,
                       "the volume at %s cannot grow: the host is out of disk space", v->path);
        output_say(m->setup.output, text);
    }
    v->told_full = v->thin.host_full;
    return interval_ms;
}

static int64_t check_all(struct volume_mounts *m)
{
    int64_t next_ms = DISK_SPACE_INTERVAL_MAX_MS;

    for (size_t i = 0; i < m->count; i++) {
        const int64_t interval_ms = check_volume(m, &m->list[i]);
        next_ms = interval_ms < next_ms ? interval_ms : next_ms;
    }
    return next_ms;
}

bool volume_mounts_need_remount(const struct volume_mounts *m)
{
    for (size_t i = 0; i < m->count; i++) {
        if (m->list[i].lost_writes || has_failed(&m->list[i])) {
            return true;
        }
    }
    return false;
}

static void on_check(struct loop_timer *timer)
{
    struct volume_mounts *m = FLY_CONTAINER(timer, struct volume_mounts, check);
    const bool writes = m->life->alive || m->setup.child.pid != 0;

    loop_set(m->loop, timer, writes ? check_all(m) : DISK_SPACE_INTERVAL_MAX_MS);
    if (volume_mounts_need_remount(m)) {
        m->failed(m);
    }
}

void volume_mounts_watch(struct volume_mounts *m)
{
    if (m->count > 0) {
        loop_set(m->loop, &m->check, check_all(m));
    }
}

const char *volume_mounts_find_failed(const struct volume_mounts *m)
{
    for (size_t i = 0; i < m->count; i++) {
        if (has_failed(&m->list[i])) {
            return m->list[i].path;
        }
    }
    return NULL;
}

/* --- exposing --- */

struct volume_place volume_mounts_place(const struct volume_mounts *m, const json_t *entry)
{
    struct volume_place place = {.entry = entry, .image = text_of(entry, "source")};
    const struct mounted_volume *v = find(m, place.image);

    if (v != NULL) {
        disk_path(m, v, place.disk);
        place.nested = v->nested;
    }
    return place;
}

static void on_written(struct child *child, int status)
{
    (void)child;
    (void)status; /* volume_bind names a subpath that is still missing */
}

/* A write waits while the volume is frozen. Returns as fork(2) does. */
static pid_t fork_writer(struct volume_mounts *m)
{
    const pid_t pid = fork();

    if (pid == 0) {
        (void)close_range(0, ~0U, 0);
    } else {
        m->writer.ended = on_written;
        (void)child_adopt(m->setup.children, &m->writer, pid);
    }
    return pid;
}

/* A killed writer could leave a new directory without its owner. */
static void forget_writer(struct volume_mounts *m)
{
    if (m->writer.pid != 0) {
        (void)waitpid(m->writer.pid, NULL, m->loop->ended ? 0 : WNOHANG);
        fly_list_drop(&m->writer.link);
        m->writer.pid = 0;
    }
}

/* Takes one step with the entry m->bound, which may leave the writer running. */
static enum fly_status bind_next(struct volume_mounts *m, const struct vm *vm, int image_root,
                                 int ids, struct fly_error *error)
{
    const struct volume_place place = volume_mounts_place(m, json_array_get(vm->volumes, m->bound));
    const struct mounted_volume *volume = find(m, place.image);
    const bool is_filled = place.nested && json_object_get(place.entry, "fill") != NULL;
    char data[PATH_SIZE + 8];
    char target[PATH_SIZE];
    struct stat wanted;
    pid_t writer = 0;

    (void)snprintf(data, sizeof data, "%s%s", place.disk, place.nested ? "/data" : "");
    (void)snprintf(target, sizeof target, "bundle/" VOLUME_MOUNT, m->bound);
    const char *root = data[0] != '\0' ? data : place.image;
    if (!m->tried_subpath && volume_lacks_subpath(place.entry, root)) {
        m->tried_subpath = true;
        if (fork_writer(m) == 0) {
            volume_make_subpath(root, text_of(place.entry, "subpath"));
            _exit(EXIT_SUCCESS);
        }
        return FLY_OK;
    }
    if (volume_bind(vm, place.entry, root, target, ids, error) != FLY_OK) {
        return error->status;
    }
    m->bound++;
    m->tried_subpath = false;
    /* a fill has given the volume its owner already */
    if (image_root >= 0 &&
        ((!is_filled && volume_needs_owner(vm, place.entry, image_root, target, &wanted)) ||
         (volume != NULL && volume->is_new &&
          volume_needs_user(vm, place.entry, image_root, target, &wanted)))) {
        writer = fork_writer(m);
        if (writer == 0) {
            (void)!chown(target, wanted.st_uid, wanted.st_gid);
            (void)chmod(target, wanted.st_mode & ALLPERMS);
            _exit(EXIT_SUCCESS);
        }
    }
    return writer >= 0
               ? FLY_OK
               : fly_error_set(error, FLY_UNAVAILABLE, "cannot prepare the volume at %s: %s",
                               text_of(place.entry, "path"), strerror(errno));
}

enum fly_status volume_mounts_expose(struct volume_mounts *m, const struct vm *vm, int image_root,
                                     int ids, struct fly_error *error)
{
    const size_t entries = json_array_size(vm->volumes);
    enum fly_status status = FLY_OK;

    while (status == FLY_OK && m->setup.entry < entries) {
        const struct volume_place place =
            volume_mounts_place(m, json_array_get(vm->volumes, m->setup.entry));
        status = volume_setup_advance(&m->setup, vm, &place, image_root, ids, error);
    }
    while (status == FLY_OK && m->writer.pid == 0 && m->bound < entries) {
        status = bind_next(m, vm, image_root, ids, error);
    }
    return m->writer.pid != 0 ? fly_error_set(error, FLY_ABORTED, "preparing its volumes") : status;
}

/* --- their life --- */

void volume_mounts_init(struct volume_mounts *m, struct loop *loop, struct fly_list *children,
                        struct output *output, const struct life *life)
{
    m->loop = loop;
    m->life = life;
    m->check.due = on_check;
    volume_setup_init(&m->setup, children, output);
}

void volume_mounts_flush(struct volume_mounts *m)
{
    char path[PATH_SIZE];

    loop_unset(&m->check);
    volume_setup_cancel(&m->setup);
    forget_writer(m);
    m->bound = 0;
    m->tried_subpath = false;
    for (size_t i = 0; i < m->count; i++) {
        volume_probe_cancel(&m->list[i].probe, m->loop->ended);
        disk_path(m, &m->list[i], path);
        const int fd = open(path, O_DIRECTORY | O_RDONLY | O_CLOEXEC);
        struct sync_note note;
        sync_note_begin(&note, m->list[i].image);
        /* syncfs succeeds on a read-only file system, and after another call has taken the error */
        sync_note_end(&note, fd >= 0 && syncfs(fd) == 0 && !m->list[i].lost_writes &&
                                 !has_failed(&m->list[i]));
        if (fd >= 0) {
            thin_trim(&m->list[i].thin, fd);
            (void)close(fd);
        }
    }
}

void volume_mounts_release(struct volume_mounts *m)
{
    while (m->count > 0) {
        (void)close(m->list[--m->count].lock);
    }
    free(m->list);
    m->list = NULL;
}
