#include "node/runtime/standby/tool/supervisor.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/runtime/keeper/base/lease.h"
#include "node/runtime/standby/tool/keepers.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

struct supervisor {
    struct loop loop;
    struct lease lease;
    struct loop_watch renewals;
    struct loop_watch daemon;
};

static pid_t daemon_pid;

static _Noreturn void give_up(const char *what)
{
    perror(what);
    _exit(EXIT_FAILURE);
}

static void on_over(struct lease *lease)
{
    (void)kill(daemon_pid, SIGKILL);
    (void)fputs("flyvolume: the lease has ended\n", stderr);
    lease->loop->ended = true;
}

static void on_renewal(struct loop_watch *watch, uint32_t events)
{
    struct supervisor *s = FLY_CONTAINER(watch, struct supervisor, renewals);
    int64_t until_ms = 0;

    (void)events;
    while (read(watch->fd, &until_ms, sizeof until_ms) == (ssize_t)sizeof until_ms) {
        if (until_ms <= fly_clock_boot_ms()) {
            on_over(&s->lease);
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

/* The host shuts down. The daemon unmounts when it is asked to exit. */
static void on_terminate(int number)
{
    (void)kill(daemon_pid, number);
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

void supervisor_run(const char *state_dir, int64_t until_ms)
{
    static struct supervisor s;
    const struct group g = {.state_dir = state_dir, .copy = layout_read(AT_FDCWD)};
    const struct sigaction terminate = {.sa_handler = on_terminate, .sa_flags = SA_RESTART};
    const int lock = open("tracker", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    const pid_t self = getpid();

    (void)unlink("lease");
    if (g.copy == NULL || lock < 0 || flock(lock, LOCK_EX) != 0 || ftruncate(lock, 0) != 0 ||
        dprintf(lock, "%d\n", self) < 0 || mkfifo("lease", 0600) != 0 || !loop_init(&s.loop)) {
        give_up("flyvolume");
    }
    s.lease = (struct lease){.loop = &s.loop, .over = on_over};
    s.renewals.ready = on_renewal;
    s.daemon.ready = on_exited;
    const int renewals = open("lease", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    daemon_pid = fork();
    if (daemon_pid == 0) {
        exec_daemon(self);
    }
    const int pidfd = daemon_pid > 0 ? pidfd_open(daemon_pid, 0) : -1;
    if (pidfd < 0 || renewals < 0 || !lease_open(&s.lease, until_ms) ||
        !loop_watch(&s.loop, &s.renewals, renewals, EPOLLIN) ||
        !loop_watch(&s.loop, &s.daemon, pidfd, EPOLLIN)) {
        give_up("flyvolume");
    }
    (void)sigaction(SIGTERM, &terminate, NULL);
    loop_run(&s.loop);
    loop_close(&s.loop, &s.renewals);
    keepers_end(&g, false);
    (void)waitpid(daemon_pid, NULL, 0);
    _exit(EXIT_SUCCESS);
}
