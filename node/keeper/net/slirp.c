#include "node/keeper/net/slirp.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

#define RESOLV_CONF "/etc/resolv.conf"
#define RESOLVER_DIRECTORY "/etc/resolver"

enum { BACKOFF_MIN_MS = 100, BACKOFF_MAX_MS = 10000 };

/* The sandbox contains only /etc and /run. If resolv.conf is a symbolic link that may pass through
 * another directory, the child gets a private /etc with the directory of the link's target. */
static bool expose_resolv_conf(void)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    char link[PATH_MAX] = "";
    char target[PATH_MAX];

    if (readlink(RESOLV_CONF, link, sizeof link - 1) < 0 || realpath(RESOLV_CONF, target) == NULL) {
        return true;
    }
    if ((strncmp(target, "/run/", 5) == 0 || strncmp(target, "/etc/", 5) == 0) &&
        strcmp(link + strspn(link, "."), target) == 0) {
        return true;
    }
    char *name = strrchr(target, '/') + 1;
    (void)snprintf(link, sizeof link, RESOLVER_DIRECTORY "/%.*s", NAME_MAX, name);
    *name = '\0';
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0) {
        return false;
    }
    const int tree =
        open_tree(AT_FDCWD, target, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
    return tree >= 0 &&
           mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &read_only, sizeof read_only) ==
               0 &&
           mount("tmpfs", "/etc", "tmpfs", 0, "mode=755") == 0 &&
           mkdir(RESOLVER_DIRECTORY, 0755) == 0 &&
           move_mount(tree, "", AT_FDCWD, RESOLVER_DIRECTORY, MOVE_MOUNT_F_EMPTY_PATH) == 0 &&
           symlink(link, RESOLV_CONF) == 0;
}

/* Releases the pipes and, unless the VM has ended, schedules a restart. */
static void handle_exit(struct slirp *slirp, const char *why)
{
    char text[160];

    slirp->starting = false;
    loop_close(slirp->loop, &slirp->ready);
    if (slirp->exit_fd >= 0) {
        (void)close(slirp->exit_fd);
        slirp->exit_fd = -1;
    }
    if (slirp->vm == 0) {
        return;
    }
    if (!slirp->down) {
        slirp->down = true;
        (void)snprintf(text, sizeof text, "this VM has no outbound network: %s", why);
        output_say(slirp->output, text);
    }
    if (fly_clock_boot_ms() - slirp->started_ms > BACKOFF_MAX_MS) {
        slirp->backoff_ms = BACKOFF_MIN_MS;
    }
    loop_set(slirp->loop, &slirp->restart, slirp->backoff_ms);
    slirp->backoff_ms =
        2 * slirp->backoff_ms < BACKOFF_MAX_MS ? 2 * slirp->backoff_ms : BACKOFF_MAX_MS;
}

static void on_ended(struct child *child, int status)
{
    struct slirp *slirp = FLY_CONTAINER(child, struct slirp, process);

    handle_exit(slirp, WIFEXITED(status) && WEXITSTATUS(status) == CHILD_NOT_RUN
                           ? "slirp4netns is not installed: apt install slirp4netns"
                           : "slirp4netns exited and will be restarted");
    slirp->changed(slirp);
}

static void on_ready(struct loop_watch *watch, uint32_t events)
{
    struct slirp *slirp = FLY_CONTAINER(watch, struct slirp, ready);

    loop_close(slirp->loop, watch);
    if ((events & EPOLLIN) == 0) {
        return; /* on_ended() follows */
    }
    if (slirp->down) {
        output_say(slirp->output, "slirp4netns was restarted: outgoing connections work again");
    }
    slirp->down = false;
    slirp->starting = false;
    slirp->changed(slirp);
}

static void spawn(struct loop_timer *timer)
{
    struct slirp *slirp = FLY_CONTAINER(timer, struct slirp, restart);
    char userns[64];
    char pid[32];
    int ready[2] = {-1, -1};
    int end[2] = {-1, -1};
    const char *const argv[] = {"slirp4netns",
                                "--configure",
                                "--mtu=65520",
                                "--disable-host-loopback",
                                "--enable-sandbox",
                                "--enable-seccomp",
                                "--ready-fd=3",
                                "--exit-fd=4",
                                userns,
                                pid,
                                "tap0",
                                NULL};

    (void)snprintf(userns, sizeof userns, "--userns-path=/proc/%d/ns/user", slirp->vm);
    (void)snprintf(pid, sizeof pid, "%d", slirp->vm);
    slirp->started_ms = fly_clock_boot_ms();
    const bool piped = pipe2(ready, O_CLOEXEC) == 0 &&
                       loop_watch(slirp->loop, &slirp->ready, ready[0], EPOLLIN) &&
                       pipe2(end, O_CLOEXEC) == 0;
    const struct child_way way = {
        .argv = argv, .fds = {0, 0, 0, ready[1], end[0]}, .prepare = expose_resolv_conf};
    slirp->exit_fd = end[1];
    slirp->starting = piped && child_start(slirp->children, &slirp->process, &way);
    if (!slirp->starting) {
        handle_exit(slirp, strerror(errno));
    }
    for (int i = STDERR_FILENO + 1; i < CHILD_FDS; i++) {
        if (way.fds[i] >= 0) {
            (void)close(way.fds[i]);
        }
    }
}

void slirp_start(struct slirp *slirp, pid_t vm)
{
    slirp->process.ended = on_ended;
    slirp->ready = (struct loop_watch){.fd = -1, .ready = on_ready};
    slirp->restart.due = spawn;
    slirp->vm = vm;
    slirp->down = false;
    slirp->backoff_ms = BACKOFF_MIN_MS;
    spawn(&slirp->restart);
}

void slirp_stop(struct slirp *slirp)
{
    slirp->vm = 0;
    loop_unset(&slirp->restart);
    if (slirp->process.pid != 0) {
        (void)kill(slirp->process.pid, SIGKILL);
    }
}
