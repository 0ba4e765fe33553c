#include "node/platform/runtime/standby/tool/keepers.h"

#include <fcntl.h>
#include <glob.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/lease.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/fs/sync_note.h"
#include "node/platform/runtime/standby/tool/containers.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#define VM_FILES "../../vms/*/vm.json"
#define VOLUME_MOUNTS "bundle/mounts/disk-*"

enum {
    DRAIN_MS = 400, /* for requests that are in progress; the app is unavailable meanwhile */
    UNMOUNT_MS = 60000,
    KILL_MS = 500, /* for a keeper to kill its program; a lease has a margin of at least 2.5 s */
};

struct keeper {
    char vm[NAME_MAX + 1];
    pid_t pid;
    int pidfd;
    int dir;
    int64_t stop_timeout_ms;
};

static bool uses_group(const struct group *g, const json_t *vm)
{
    const json_t *volumes = json_object_get(vm, "volumes");
    char path[PATH_MAX];

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const char *source =
            json_string_value(json_object_get(json_array_get(volumes, i), "source"));
        for (size_t k = 0; source != NULL && k < g->copy->n_volumes; k++) {
            if (strcmp(source, group_path(g, k, PLACE_LIVE, "disk", path)) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* The lock file outlives its keeper, so another process may have that id now. -1: none runs. */
static int open_keeper(int dir, pid_t *out)
{
    char text[32] = "";
    char path[32];
    struct stat own;
    struct stat its;
    const int lock = openat(dir, "lock", O_RDONLY | O_CLOEXEC);

    if (lock < 0) {
        return -1;
    }
    const pid_t pid = read(lock, text, sizeof text - 1) > 0 ? (pid_t)strtol(text, NULL, 10) : 0;
    (void)close(lock);
    *out = pid;
    const int pidfd = pid > 0 ? pidfd_open(pid, 0) : -1;
    (void)snprintf(path, sizeof path, "/proc/%d/cwd", pid);
    if (pidfd >= 0 && (fstat(dir, &own) != 0 || stat(path, &its) != 0 || own.st_dev != its.st_dev ||
                       own.st_ino != its.st_ino)) {
        (void)close(pidfd);
        return -1;
    }
    return pidfd;
}

static bool find(const struct group *g, const char *file, struct keeper *out)
{
    char dir[PATH_MAX];
    json_t *vm = json_load_file(file, 0, NULL);
    const bool uses = uses_group(g, vm);
    const int64_t timeout_ms = json_integer_value(json_object_get(vm, "stop_timeout_ms"));

    json_decref(vm);
    (void)snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(file, '/') - file), file);
    (void)snprintf(out->vm, sizeof out->vm, "%s", strrchr(dir, '/') + 1);
    out->dir = uses ? open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    out->pidfd = out->dir >= 0 ? open_keeper(out->dir, &out->pid) : -1;
    out->stop_timeout_ms = timeout_ms > 0 ? timeout_ms : VM_STOP_TIMEOUT_MS;
    if (out->pidfd < 0 && out->dir >= 0) {
        (void)close(out->dir);
    }
    return out->pidfd >= 0;
}

/* The keeper kills its program, and unmounts. */
static void ask_to_end(const struct keeper *k, bool lease_ended)
{
    const char *end =
        lease_ended ? "{\"do\":\"end\",\"lease_ended\":true}\n" : "{\"do\":\"end\"}\n";
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/ctl", k->dir);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&at, sizeof at) != 0 ||
        send(fd, end, strlen(end), MSG_NOSIGNAL) < 0) {
        (void)pidfd_send_signal(k->pidfd, SIGKILL, NULL, 0);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static bool exits_by(const struct keeper *k, int64_t until_ms)
{
    struct pollfd exit = {.fd = k->pidfd, .events = POLLIN};
    const int64_t left_ms = until_ms - fly_clock_boot_ms();

    return poll(&exit, 1, left_ms > 0 ? (int)left_ms : 0) > 0;
}

static void await_all(const struct keeper *all, size_t count, int64_t began_ms, bool gracefully)
{
    for (size_t i = 0; i < count; i++) {
        const int64_t stop_ms = gracefully ? 2 * all[i].stop_timeout_ms : 0;
        if (!exits_by(&all[i], began_ms + stop_ms + UNMOUNT_MS)) {
            (void)pidfd_send_signal(all[i].pidfd, SIGKILL, NULL, 0);
        }
        (void)close(all[i].pidfd);
        (void)close(all[i].dir);
    }
}

static void end_all(const struct keeper *all, size_t count, bool gracefully)
{
    const int64_t began_ms = fly_clock_boot_ms();

    for (size_t i = 0; i < count; i++) {
        if (gracefully) {
            (void)pidfd_send_signal(all[i].pidfd, SIGTERM, NULL, 0);
        } else {
            ask_to_end(&all[i], false);
        }
    }
    for (size_t i = 0; i < count && gracefully; i++) {
        if (!exits_by(&all[i], began_ms + DRAIN_MS)) {
            (void)pidfd_send_signal(all[i].pidfd, SIGURG, NULL, 0);
        }
    }
    await_all(all, count, began_ms, gracefully);
}

/* Returns how many there are. The caller frees *out. */
static size_t find_all(const struct group *g, struct keeper **out)
{
    glob_t files;
    size_t count = 0;

    *out = NULL;
    if (glob(VM_FILES, GLOB_NOSORT, NULL, &files) != 0) {
        return 0;
    }
    *out = calloc(files.gl_pathc, sizeof **out);
    FLY_CHECK(*out != NULL);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        count += find(g, files.gl_pathv[i], &(*out)[count]);
    }
    globfree(&files);
    return count;
}

void keepers_end(const struct group *g, bool gracefully)
{
    struct keeper *all = NULL;
    const size_t count = find_all(g, &all);

    for (size_t i = 0; i < count && !g->lease_ended; i++) {
        (void)mknodat(all[i].dir, RESTART_ORDERED_FILE, S_IFREG | 0600, 0);
    }
    end_all(all, count, gracefully);
    free(all);
}

/* Takes the descriptor of a mounted volume over. */
typedef void mount_visit(void *user, int fd);

/* A keeper's working directory leads into its mount namespace. */
static void each_mount(const struct group *g, mount_visit *visit, void *user)
{
    struct keeper *all = NULL;
    const size_t count = find_all(g, &all);
    char pattern[64];

    for (size_t i = 0; i < count; i++) {
        glob_t mounts = {.gl_pathc = 0};
        (void)snprintf(pattern, sizeof pattern, "/proc/%d/cwd/" VOLUME_MOUNTS, all[i].pid);
        (void)glob(pattern, GLOB_NOSORT, NULL, &mounts);
        for (size_t k = 0; k < mounts.gl_pathc; k++) {
            const int fd = open(mounts.gl_pathv[k], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
            if (fd >= 0) {
                visit(user, fd);
            }
        }
        globfree(&mounts);
        (void)close(all[i].pidfd);
        (void)close(all[i].dir);
    }
    free(all);
}

static void sync_mount(void *user, int fd)
{
    (void)user;
    (void)syncfs(fd);
    (void)close(fd);
}

void keepers_sync(const struct group *g)
{
    each_mount(g, sync_mount, NULL);
}

struct open_mounts {
    int *fds;
    size_t count;
};

static void keep_mount(void *user, int fd)
{
    struct open_mounts *mounts = user;

    mounts->fds = reallocarray(mounts->fds, mounts->count + 1, sizeof fd);
    FLY_CHECK(mounts->fds != NULL);
    mounts->fds[mounts->count++] = fd;
}

/* A keeper that kills its program itself does not count that as a crash, so it gets a moment. */
static void kill_programs(const struct keeper *all, size_t count, bool lease_ended)
{
    const int64_t until_ms = fly_clock_boot_ms() + KILL_MS;

    for (size_t i = 0; i < count; i++) {
        ask_to_end(&all[i], lease_ended);
    }
    for (size_t i = 0; i < count; i++) {
        if (!exits_by(&all[i], until_ms)) {
            containers_kill(all[i].dir, all[i].vm);
        }
    }
}

static void sync_and_close(const struct group *g, const struct open_mounts *mounts, bool exported)
{
    static struct sync_note notes[STANDBY_VOLUMES_MAX];
    char path[PATH_MAX];
    bool synced = exported;

    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        sync_note_begin(&notes[i], group_path(g, i, PLACE_LIVE, "disk", path));
    }
    for (size_t i = 0; i < mounts->count; i++) {
        struct statvfs fs;
        synced = syncfs(mounts->fds[i]) == 0 && fstatvfs(mounts->fds[i], &fs) == 0 &&
                 (fs.f_flag & ST_RDONLY) == 0 && synced;
    }
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        sync_note_end(&notes[i], synced);
    }
    for (size_t i = 0; i < mounts->count; i++) {
        (void)close(mounts->fds[i]);
    }
}

void keepers_note_loss(const struct group *g)
{
    sync_and_close(g, &(struct open_mounts){.count = 0}, false);
}

/* The mounts are opened first, because syncfs reports only the errors since then. */
void keepers_kill_and_sync(const struct group *g, bool exported)
{
    struct open_mounts mounts = {.count = 0};
    struct keeper *all = NULL;

    each_mount(g, keep_mount, &mounts);
    const size_t count = find_all(g, &all);
    kill_programs(all, count, g->lease_ended);
    if (mounts.count > 0) {
        sync_and_close(g, &mounts, exported);
    }
    await_all(all, count, fly_clock_boot_ms(), false);
    free(mounts.fds);
    free(all);
}

struct wanted_mount {
    dev_t device;
    int fd;
};

static void match_mount(void *user, int fd)
{
    struct wanted_mount *wanted = user;
    struct stat info;

    if (wanted->fd < 0 && fstat(fd, &info) == 0 && info.st_dev == wanted->device) {
        wanted->fd = fd;
    } else {
        (void)close(fd);
    }
}

int keepers_open_mount(const struct group *g, dev_t device)
{
    struct wanted_mount wanted = {device, -1};

    each_mount(g, match_mount, &wanted);
    return wanted.fd;
}

bool keepers_any(const struct group *g)
{
    glob_t files;
    bool any = false;

    if (glob(VM_FILES, GLOB_NOSORT, NULL, &files) != 0) {
        return false;
    }
    for (size_t i = 0; i < files.gl_pathc && !any; i++) {
        json_t *vm = json_load_file(files.gl_pathv[i], 0, NULL);
        any = uses_group(g, vm);
        json_decref(vm);
    }
    globfree(&files);
    return any;
}
