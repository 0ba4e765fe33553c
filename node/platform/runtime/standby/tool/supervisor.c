#include "node/platform/runtime/standby/tool/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/lease.h"
#include "node/platform/runtime/keeper/fs/sync_note.h"
#include "node/platform/runtime/standby/stream/control.h"
#include "node/platform/runtime/standby/stream/relay.h"
#include "node/platform/runtime/standby/tool/containers.h"
#include "node/platform/runtime/standby/tool/keepers.h"
#include "node/platform/runtime/standby/tool/stream_watch.h"
#include "node/platform/standby/core/ending.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { RESCAN_MS = 200, RELEASE_MS = 20, DAEMON_EXIT_MS = 20000 };
enum { KILL_AGAIN_MS = 1000 }; /* a lease has a margin of at least 2.5 s */

/* The group's images, as the kernel names them. */
static char images[STANDBY_VOLUMES_MAX][PATH_MAX];

struct supervisor {
    struct loop loop;
    struct lease lease;
    struct loop_watch renewals;
    struct loop_watch daemon;
    struct loop_watch signals;
    struct loop_watch relay; /* its pidfd, if there is one */
    struct stream_watch stream;
    bool shuts_down;
    bool lease_ended;
};

static _Noreturn void give_up(const char *what)
{
    perror(what);
    _exit(EXIT_FAILURE);
}

static void on_over(struct lease *lease)
{
    FLY_CONTAINER(lease, struct supervisor, lease)->lease_ended = true;
    lease->loop->ended = true;
}

static void on_renewal(struct loop_watch *watch, uint32_t events)
{
    struct supervisor *s = FLY_CONTAINER(watch, struct supervisor, renewals);
    int64_t until_ms = 0;

    (void)events;
    while (read(watch->fd, &until_ms, sizeof until_ms) == (ssize_t)sizeof until_ms) {
        if (until_ms <= fly_clock_boot_ms()) {
            s->lease_ended = until_ms > 1; /* 1 is the order to stop */
            s->loop.ended = true;
            return;
        }
        lease_renew(&s->lease, until_ms);
    }
}

static void on_exited(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    FLY_CONTAINER(watch, struct supervisor, daemon)->loop.ended = true;
}

static void on_relay_exited(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    FLY_CONTAINER(watch, struct supervisor, relay)->loop.ended = true;
}

static void on_terminate(struct loop_watch *watch, uint32_t events)
{
    struct supervisor *s = FLY_CONTAINER(watch, struct supervisor, signals);

    (void)events;
    s->shuts_down = true;
    s->loop.ended = true;
}

static bool exits_within(int pidfd, int patience_ms)
{
    struct pollfd exit = {.fd = pidfd, .events = POLLIN};

    return poll(&exit, 1, patience_ms) > 0;
}

/* A loop device locks its export until the file system is unmounted. The device may belong to a
 * keeper that was killed, or to one that was just starting. */
static void unmount_volumes(const struct group *g, bool exported)
{
    char path[PATH_MAX];

    keepers_kill_and_sync(g, exported);
    for (size_t i = 0; exported && i < g->copy->n_volumes; i++) {
        const int fd = group_is_exported(g, i)
                           ? open(group_path(g, i, PLACE_LIVE, "disk", path), O_RDONLY | O_CLOEXEC)
                           : -1;
        while (fd >= 0 && !lock_within(fd, RESCAN_MS)) {
            keepers_kill_and_sync(g, true);
        }
    }
}

static void resolve_images(const struct group *g)
{
    char path[PATH_MAX];

    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        if (realpath(group_path(g, i, PLACE_LIVE, "disk", path), images[i]) == NULL) {
            (void)group_path(g, i, PLACE_LIVE, "disk", images[i]);
        }
    }
}

static void signal_programs(const struct group *g, int number)
{
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        containers_signal_users(images[i], number);
    }
}

/* Returns the relay's process id. */
static pid_t start_relay(struct supervisor *s, const struct group *g, const char *descriptors)
{
    int fds[STANDBY_VOLUMES_MAX] = {0};

    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        char *rest = NULL;
        fds[i] = (int)strtol(descriptors, &rest, 10);
        descriptors = rest;
    }
    const int status = stream_status_create(g->copy->id);
    const pid_t pid = status >= 0 ? relay_start(fds, g->copy->n_volumes, status) : -1;
    const int pidfd = pid > 0 ? pidfd_open(pid, 0) : -1;
    s->relay.ready = on_relay_exited;
    if (pidfd < 0 || !loop_watch(&s->loop, &s->relay, pidfd, EPOLLIN)) {
        give_up("flyvolume: cannot start the relay");
    }
    s->stream = (struct stream_watch){
        .loop = &s->loop, .group = g, .status_file = status, .signal_programs = signal_programs};
    stream_watch_start(&s->stream);
    return pid;
}

/* Waits for KILL_AGAIN_MS, and releases held flushes unless `stream` is NULL. */
static bool child_exits_soon(int child_pidfd, struct stream_watch *stream)
{
    const int64_t until_ms = fly_clock_boot_ms() + KILL_AGAIN_MS;

    while (stream != NULL && fly_clock_boot_ms() < until_ms &&
           !exits_within(child_pidfd, RELEASE_MS)) {
        stream_watch_release_flushes(stream);
    }
    return exits_within(child_pidfd, stream != NULL ? 0 : KILL_AGAIN_MS);
}

/* The child reads the disk to find the keepers, so it may hang before it has killed anything.
 * False: the child has not exited in time. */
static bool kill_programs_until_exit(const struct group *g, int child_pidfd,
                                     struct stream_watch *stream)
{
    const int64_t until_ms = fly_clock_boot_ms() + SYNC_LIMIT_MS;

    for (bool killed = false; !child_exits_soon(child_pidfd, killed ? stream : NULL);
         killed = true) {
        for (size_t i = 0; i < g->copy->n_volumes; i++) {
            containers_kill_users(images[i]);
        }
        if (fly_clock_boot_ms() >= until_ms) {
            return false;
        }
    }
    return true;
}

/* A child does the work, because no signal interrupts a sync that waits for the daemon.
 * False: it has not finished. */
static bool unmount_within_limit(const struct group *g, bool exported, struct stream_watch *stream)
{
    const pid_t child = fork();

    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)close_range(STDERR_FILENO + 1, ~0U, 0);
        unmount_volumes(g, exported);
        _exit(EXIT_SUCCESS);
    }
    if (child < 0) {
        keepers_end(g, false); /* each keeper syncs its own volumes */
    } else if (kill_programs_until_exit(g, pidfd_open(child, 0), stream)) {
        (void)waitpid(child, NULL, 0);
    } else {
        (void)kill(child, SIGKILL);
        return false;
    }
    return true;
}

/* The daemon removes its FUSE mounts only if it is asked to exit. */
static void end_daemon(int pidfd, bool gracefully)
{
    if (gracefully && pidfd_send_signal(pidfd, SIGTERM, NULL, 0) == 0) {
        (void)exits_within(pidfd, DAEMON_EXIT_MS);
    }
    (void)pidfd_send_signal(pidfd, SIGKILL, NULL, 0);
}

/* The daemon waits for its first client before it sets up the monitor. Otherwise it may greet a
 * client that connects during that setup twice, or never answer it. */
static _Noreturn void exec_daemon(pid_t parent)
{
    static const char *const argv[] = {SUPERVISOR_DAEMON,
                                       "--nbd-server",
                                       "addr.type=unix,addr.path=nbd",
                                       "--chardev",
                                       "socket,id=qmp,path=qmp,server=on,wait=on",
                                       "--monitor",
                                       "chardev=qmp",
                                       NULL};
    const int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    /* The kernel frees memory by writing through the daemon, so the daemon must not wait for it. */
    (void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
    if (score >= 0) {
        (void)dprintf(score, "-900");
    }
    if (getppid() == parent) {
        (void)execvp(argv[0], (char *const *)argv);
    }
    give_up(SUPERVISOR_DAEMON);
}

void supervisor_run(const char *state_dir, int64_t until_ms, const char *relayed_images)
{
    static struct supervisor s;
    struct group g = {.state_dir = state_dir, .copy = layout_read(AT_FDCWD)};
    const int lock = open(LAYOUT_TRACKER, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    const pid_t self = getpid();

    (void)unlink("lease");
    (void)mknod(SUPERVISOR_SYNCS, S_IFREG | 0600, 0);
    if (g.copy == NULL || lock < 0 || flock(lock, LOCK_EX) != 0 || ftruncate(lock, 0) != 0 ||
        dprintf(lock, "%d\n", self) < 0 || mkfifo("lease", 0600) != 0 || !loop_init(&s.loop)) {
        give_up("flyvolume");
    }
    layout_record_release(LAYOUT_TRACKER);
    resolve_images(&g);
    const pid_t relay_pid = relayed_images != NULL ? start_relay(&s, &g, relayed_images) : 0;
    s.lease = (struct lease){.loop = &s.loop, .over = on_over};
    s.renewals.ready = on_renewal;
    s.daemon.ready = on_exited;
    s.signals.ready = on_terminate;
    const int renewals = open("lease", O_RDWR | O_NONBLOCK | O_NOATIME | O_CLOEXEC);
    const pid_t daemon_pid = fork();
    if (daemon_pid == 0) {
        exec_daemon(self);
    }
    const int pidfd = daemon_pid > 0 ? pidfd_open(daemon_pid, 0) : -1;
    const int signals = loop_open_signals((const int[]){SIGTERM, 0});
    if (pidfd < 0 || renewals < 0 || signals < 0 ||
        !loop_watch(&s.loop, &s.signals, signals, EPOLLIN) || !lease_open(&s.lease, until_ms) ||
        !loop_watch(&s.loop, &s.renewals, renewals, EPOLLIN) ||
        !loop_watch(&s.loop, &s.daemon, pidfd, EPOLLIN)) {
        give_up("flyvolume");
    }
    loop_run(&s.loop);
    g.lease_ended = s.lease_ended;
    loop_close(&s.loop, &s.renewals);
    const bool exported = !exits_within(pidfd, 0);
    bool unmounted = false;
    for (size_t i = 0; ending_step_at(i) != ENDING_DONE; i++) {
        if (ending_step_at(i) == ENDING_UNMOUNT) {
            unmounted = unmount_within_limit(&g, exported, relay_pid != 0 ? &s.stream : NULL);
        } else {
            end_daemon(pidfd, s.shuts_down);
        }
    }
    if (!unmounted) {
        keepers_note_loss(&g);
    }
    if (exported && !s.shuts_down) { /* only now, because a write to a slow disk may block */
        (void)fputs("flyvolume: the lease has ended\n", stderr);
    }
    keepers_end(&g, false);
    (void)waitpid(daemon_pid, NULL, 0);
    if (relay_pid != 0) {
        (void)kill(relay_pid, SIGKILL);
        (void)waitpid(relay_pid, NULL, 0);
    }
    _exit(EXIT_SUCCESS);
}
