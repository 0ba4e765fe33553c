#include "node/platform/runtime/keeper/fs/volume_probe.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/check.h"

static void on_ended(struct child *child, int status)
{
    struct volume_probe *probe = FLY_CONTAINER(child, struct volume_probe, child);

    if (status == 0) {
        probe->confirmed(probe);
    }
}

static void forget_child(struct volume_probe *probe)
{
    fly_list_drop(&probe->child.link);
    probe->child.pid = 0;
}

bool volume_probe_is_running(const struct volume_probe *probe)
{
    return probe->child.pid != 0;
}

bool volume_probe_start(struct volume_probe *probe, struct fly_list *children,
                        const struct thin *thin, volume_probe_check *check,
                        void (*confirmed)(struct volume_probe *probe))
{
    const pid_t pid = fork();

    if (pid == 0) {
        (void)close_range(0, ~0U, 0); /* the keeper's locks and sockets */
        _exit(check(thin) ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    probe->child.ended = on_ended;
    probe->confirmed = confirmed;
    return child_adopt(children, &probe->child, pid);
}

void volume_probe_await(struct volume_probe *probe, int timeout_ms)
{
    struct pollfd process = {.fd = pidfd_open(probe->child.pid, 0), .events = POLLIN};
    int status = 0;

    if (process.fd < 0) {
        return;
    }
    if (poll(&process, 1, timeout_ms) > 0 && waitpid(probe->child.pid, &status, WNOHANG) > 0) {
        forget_child(probe);
        on_ended(&probe->child, status);
    }
    (void)close(process.fd);
}

void volume_probe_cancel(struct volume_probe *probe, bool waits)
{
    if (volume_probe_is_running(probe)) {
        (void)kill(probe->child.pid, SIGKILL);
        (void)waitpid(probe->child.pid, NULL, waits ? 0 : WNOHANG);
        forget_child(probe);
    }
}
