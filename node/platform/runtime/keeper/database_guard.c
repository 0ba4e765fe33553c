#include "node/platform/runtime/keeper/database_guard.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <linux/major.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fanotify.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/database_fence.h"
#include "node/platform/runtime/keeper/fs/volume_mounts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    STARTING_MS = 30000,
    LOOK_STARTING_MS = 250,
    LOOK_MS = 5000,
    REFRESH_MAX_MS = 300000,
    UNUSED_MS = 2000,      /* a first start runs several servers, one after the other */
    PROCESSES_SIZE = 2048, /* about 250 processes */
    RIVAL_TRIES = 10,
    RIVAL_PAUSE_MS = 50,
    PATH_SIZE = 64,
    TEXT_SIZE = 200,
};

/* --- refusing a server --- */

/* Opens the process's stderr if that is a pipe or a terminal. Root must open nothing else that a
 * container has chosen. */
static int open_stderr(pid_t pid)
{
    char path[PATH_SIZE];
    struct stat info;
    struct statfs system;
    int fd = -1;

    (void)snprintf(path, sizeof path, "/proc/%d/fd/2", (int)pid);
    const int handle = open(path, O_PATH | O_CLOEXEC);
    if (handle < 0) {
        return -1;
    }
    if (fstat(handle, &info) == 0 && fstatfs(handle, &system) == 0 &&
        (system.f_type == PIPEFS_MAGIC ||
         (system.f_type == DEVPTS_SUPER_MAGIC && major(info.st_rdev) == UNIX98_PTY_SLAVE_MAJOR))) {
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", handle);
        fd = open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    }
    (void)close(handle);
    return fd;
}

/* The reader may have gone, or may not read. */
static bool say_to(int fd, const char *text)
{
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    struct sigaction before;
    struct pollfd room = {.fd = fd, .events = POLLOUT};

    FLY_CHECK(sigaction(SIGPIPE, &ignore, &before) == 0);
    const bool said = poll(&room, 1, 0) == 1 && dprintf(fd, "flylight: %s\n", text) > 0;
    (void)sigaction(SIGPIPE, &before, NULL);
    return said;
}

static void explain(const struct data_directory *d, pid_t pid)
{
    char text[TEXT_SIZE];
    const int fd = open_stderr(pid);

    (void)snprintf(text, sizeof text,
                   "%s already runs on these files in another replica, and a second server would "
                   "destroy the database",
                   d->server->title);
    if (!say_to(fd, text)) {
        output_say(d->guard->output, text);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static bool lock(struct data_directory *d)
{
    d->locked = d->locked || flock(d->fd, LOCK_EX | LOCK_NB) == 0;
    d->used_ms = fly_clock_boot_ms();
    return d->locked;
}

/* --- a server that asks for permission --- */

struct rival_search {
    ino_t inode;
    pid_t lowest; /* 0: there is none */
};

static void compare_rival(void *user, const struct database_server *server, int directory,
                          pid_t pid)
{
    struct rival_search *search = user;
    struct stat info;

    (void)server;
    if (fstat(directory, &info) == 0 && info.st_ino == search->inode &&
        (search->lowest == 0 || pid < search->lowest)) {
        search->lowest = pid;
    }
}

/* A server has no lock until its keeper has seen it, and none under a keeper before 0.16.0. Two
 * Redis servers that start together see each other, so the first waits for the other's refusal. */
static bool has_rival(const struct data_directory *d, pid_t pid)
{
    for (int i = 0; i < RIVAL_TRIES; i++) {
        struct rival_search search = {.inode = d->inode};
        database_servers_outside(d->guard->vm->id, d->device, compare_rival, &search);
        if (search.lowest < pid) {
            return search.lowest != 0;
        }
        (void)poll(NULL, 0, RIVAL_PAUSE_MS);
    }
    return true;
}

static bool may_open(struct data_directory *d, pid_t pid)
{
    if (!database_server_runs_as(d->server, pid) ||
        !database_process_is_in(d->guard->vm->id, pid)) {
        return true;
    }
    if ((!d->locked && has_rival(d, pid)) || !lock(d)) {
        explain(d, pid);
        return false;
    }
    d->admitted = pid;
    d->guard->found(d->guard);
    return true;
}

static void on_open(struct loop_watch *watch, uint32_t events)
{
    struct data_directory *d = FLY_CONTAINER(watch, struct data_directory, opens);
    struct fanotify_event_metadata event;

    (void)events;
    if (read(watch->fd, &event, sizeof event) == (ssize_t)sizeof event && event.fd >= 0) {
        const struct fanotify_response response = {
            .fd = event.fd, .response = may_open(d, event.pid) ? FAN_ALLOW : FAN_DENY};
        (void)!write(watch->fd, &response, sizeof response);
        (void)close(event.fd);
    }
}

/* --- a kernel without permission events --- */

static void set_fence(struct data_directory *d)
{
    const struct database_guard *guard = d->guard;
    struct rival_search search = {.inode = d->inode};
    char text[TEXT_SIZE];

    if (guard->first == 0 || !d->needs_fence) {
        return;
    }
    database_servers_outside(guard->vm->id, d->device, compare_rival, &search);
    if (search.lowest == 0 && d->fenced_for == 0 && d->fence_error == 0) {
        return;
    }
    const int error = database_fence_set(guard->vm, guard->first, d->fd, search.lowest != 0);
    if (error != 0 && error != d->fence_error) {
        (void)snprintf(text, sizeof text,
                       "cannot guard the files of %s against a second server: %s", d->server->title,
                       strerror(error));
        output_say(guard->output, text);
    }
    d->fenced_for = search.lowest;
    d->fence_error = error;
}

static void on_entry(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    if (database_fence_is_outdated(watch->fd)) {
        set_fence(FLY_CONTAINER(watch, struct data_directory, entries));
    }
}

/* No event tells that the other server has ended, or that Redis has started. */
static void review_fence(struct data_directory *d)
{
    if (d->needs_fence && (d->entries.fd < 0 || d->fence_error != 0 ||
                           !database_server_runs_as(d->server, d->fenced_for))) {
        set_fence(d);
    }
}

void database_guard_announce(const struct database_guard *guard, int fd)
{
    char text[TEXT_SIZE];

    for (size_t i = 0; i < guard->count; i++) {
        const struct data_directory *d = &guard->directories[i];
        bool is_news = d->fenced_for != 0;
        for (const struct data_directory *e = guard->directories; e < d; e++) {
            is_news = is_news && (e->fenced_for == 0 || e->server != d->server);
        }
        if (is_news) {
            (void)snprintf(text, sizeof text,
                           "%s already runs on these files in another replica: do not start a "
                           "second server, and do not remove a lock file",
                           d->server->title);
            (void)say_to(fd, text);
        }
    }
}

/* --- either protection --- */

static bool add_mark(const struct data_directory *d, int group)
{
    return fanotify_mark(group, FAN_MARK_ADD | FAN_MARK_DONT_FOLLOW,
                         FAN_OPEN_PERM | FAN_EVENT_ON_CHILD, d->fd, d->server->marker) == 0;
}

static void mark(struct data_directory *d)
{
    const int group = fanotify_init(FAN_CLASS_CONTENT | FAN_NONBLOCK | FAN_CLOEXEC,
                                    O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (group >= 0 && add_mark(d, group)) {
        (void)loop_watch(d->guard->loop, &d->opens, group, EPOLLIN);
        return;
    }
    if (group >= 0) {
        (void)close(group);
    }
    d->needs_fence = true;
    const int watch = database_fence_watch(d->fd);
    if (watch >= 0) {
        (void)loop_watch(d->guard->loop, &d->entries, watch, EPOLLIN);
    }
}

/* Closing alone would leave the mark for as long as a forked child has the descriptor. */
static void unmark(struct data_directory *d)
{
    if (d->opens.fd >= 0) {
        (void)fanotify_mark(d->opens.fd, FAN_MARK_FLUSH, 0, AT_FDCWD, NULL);
        loop_close(d->guard->loop, &d->opens);
    }
    loop_close(d->guard->loop, &d->entries);
    if (d->fenced_for != 0 && d->guard->first != 0) {
        (void)database_fence_set(d->guard->vm, d->guard->first, d->fd, false);
    }
    d->needs_fence = false;
    d->fenced_for = 0;
}

/* --- the data directories --- */

static struct data_directory *find(struct database_guard *guard, const struct stat *info)
{
    for (size_t i = 0; i < guard->count; i++) {
        struct data_directory *d = &guard->directories[i];
        if (d->device == info->st_dev && d->inode == info->st_ino) {
            return d;
        }
    }
    return NULL;
}

static void add(void *user, const struct database_server *server, int directory, pid_t pid)
{
    struct database_guard *guard = user;
    struct stat info;

    (void)pid;
    if (guard->count == DATABASE_GUARD_DIRECTORIES || fstat(directory, &info) != 0 ||
        find(guard, &info) != NULL) {
        return;
    }
    const int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        guard->directories[guard->count++] =
            (struct data_directory){.guard = guard,
                                    .server = server,
                                    .fd = fd,
                                    .device = info.st_dev,
                                    .inode = info.st_ino,
                                    .opens = {.fd = -1, .ready = on_open},
                                    .entries = {.fd = -1, .ready = on_entry}};
    }
}

/* False: this entry of the VM's volumes is not a directory that the VM can write to. The keeper
 * itself opens linked files, so they must get no mark. */
static bool locate_volume(const struct vm *vm, size_t index, char path[static PATH_SIZE],
                          dev_t *device)
{
    const json_t *entry = json_array_get(vm->volumes, index);
    struct stat info;

    (void)snprintf(path, PATH_SIZE, "bundle/" VOLUME_MOUNT, index);
    if (json_is_true(json_object_get(entry, "read_only")) ||
        json_is_true(json_object_get(entry, "project")) ||
        json_object_get(entry, "linked_files") != NULL || stat(path, &info) != 0) {
        return false;
    }
    *device = info.st_dev;
    return S_ISDIR(info.st_mode);
}

static bool is_in_volume(const struct vm *vm, const struct stat *info)
{
    char path[PATH_SIZE];
    dev_t device = 0;

    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        if (locate_volume(vm, i, path, &device) && device == info->st_dev) {
            return true;
        }
    }
    return false;
}

/* Finds the directories of other VMs' servers, at any depth of the shared volumes. */
static void add_used_directories(struct database_guard *guard)
{
    const json_t *volumes = guard->vm->volumes;
    char path[PATH_SIZE];
    dev_t device = 0;

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        if (json_is_true(json_object_get(json_array_get(volumes, i), "shared")) &&
            locate_volume(guard->vm, i, path, &device)) {
            database_servers_outside(guard->vm->id, device, add, guard);
        }
    }
}

void database_guard_refresh(struct database_guard *guard)
{
    const size_t known = guard->count;

    if (guard->first == 0) {
        return;
    }
    add_used_directories(guard);
    for (size_t i = 0; i < guard->count; i++) {
        struct data_directory *d = &guard->directories[i];
        if (i >= known) {
            mark(d);
        } else if (d->opens.fd >= 0) {
            (void)add_mark(d, d->opens.fd); /* Redis replaces its snapshot, which had the mark */
        }
        review_fence(d);
    }
}

/* --- servers that run --- */

static void check_server(struct database_guard *guard, pid_t pid, int cwd)
{
    struct stat info;

    if (fstat(cwd, &info) != 0) {
        return;
    }
    if (find(guard, &info) == NULL && is_in_volume(guard->vm, &info)) {
        const struct database_server *server = database_server_of(cwd);
        if (server != NULL) {
            add(guard, server, cwd, pid);
        } else if (database_server_saves_later(pid, guard->vm->command)) {
            guard->found(guard);
        }
    }
    struct data_directory *d = find(guard, &info);
    if (d == NULL || !database_server_runs_as(d->server, pid)) {
        return;
    }
    if (!d->server->needs_guard) {
        guard->found(guard);
        return;
    }
    /* Redis enters its directory before it asks for permission. */
    const bool is_second = !d->locked && (d->opens.fd >= 0 || d->needs_fence) && has_rival(d, pid);
    if (!is_second && lock(d)) {
        unmark(d); /* the kernel limits the number of fanotify groups */
        guard->found(guard);
    } else {
        explain(d, pid);
        (void)kill(pid, SIGKILL); /* a clean shutdown would write to the files */
    }
}

static void release_if_unused(struct data_directory *d, int64_t now_ms)
{
    if (!d->locked || now_ms - d->used_ms < UNUSED_MS ||
        database_server_runs_as(d->server, d->admitted)) {
        return;
    }
    if (d->opens.fd < 0) {
        mark(d);
    }
    (void)flock(d->fd, LOCK_UN);
    d->locked = false;
    d->admitted = 0;
}

static void look(struct loop_timer *timer)
{
    struct database_guard *guard = FLY_CONTAINER(timer, struct database_guard, timer);
    const int64_t now_ms = fly_clock_boot_ms();
    char processes[PROCESSES_SIZE];

    cgroup_processes(guard->cgroup, processes, sizeof processes);
    for (char *at = processes;;) {
        const pid_t pid = (pid_t)strtol(at, &at, 10);
        if (pid <= 0 || *at != '\n') {
            break;
        }
        const int cwd = database_server_open_cwd(pid);
        if (cwd >= 0) {
            check_server(guard, pid, cwd);
            (void)close(cwd);
        }
    }
    for (size_t i = 0; i < guard->count; i++) {
        release_if_unused(&guard->directories[i], now_ms);
        review_fence(&guard->directories[i]);
    }
    /* A refresh reads all processes of the host, and most directories appear at a first deploy. */
    const int64_t age_ms = now_ms - guard->began_ms;
    if (now_ms >= guard->refresh_ms) {
        guard->refresh_ms = now_ms + (age_ms < REFRESH_MAX_MS ? age_ms : REFRESH_MAX_MS);
        database_guard_refresh(guard);
    }
    loop_set(guard->loop, timer, age_ms < STARTING_MS ? LOOK_STARTING_MS : LOOK_MS);
}

void database_guard_begin(struct database_guard *guard)
{
    const json_t *volumes = guard->vm->volumes;
    char path[PATH_SIZE];
    dev_t device = 0;

    database_guard_end(guard);
    guard->began_ms = fly_clock_boot_ms();
    guard->refresh_ms = guard->began_ms + LOOK_MS;
    guard->timer.due = look;
    add_used_directories(guard);
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        if (!locate_volume(guard->vm, i, path, &device)) {
            continue;
        }
        database_servers_search(path, add, guard);
        loop_set(guard->loop, &guard->timer, LOOK_STARTING_MS);
    }
    for (size_t i = 0; i < guard->count; i++) {
        mark(&guard->directories[i]);
    }
}

void database_guard_enter(struct database_guard *guard, pid_t first)
{
    guard->first = first;
    for (size_t i = 0; i < guard->count; i++) {
        set_fence(&guard->directories[i]);
    }
}

void database_guard_end(struct database_guard *guard)
{
    guard->first = 0;
    loop_unset(&guard->timer);
    while (guard->count > 0) {
        struct data_directory *d = &guard->directories[--guard->count];
        unmark(d);
        (void)flock(d->fd, LOCK_UN);
        (void)close(d->fd);
    }
}
