#include "node/platform/runtime/keeper/oci/guard.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stddef.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/guest/guard.h"
#include "proto/base/check.h"

static void close_once(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

/* A program never runs unguarded. */
static void on_ended(struct child *child, int status)
{
    (void)status;
    (void)pidfd_send_signal(FLY_CONTAINER(child, struct guard, process)->program, SIGKILL, NULL, 0);
}

static bool outlive_keeper(void)
{
    return prctl(PR_SET_PDEATHSIG, 0) == 0;
}

void guard_init(struct guard *guard, struct fly_list *children)
{
    *guard =
        (struct guard){.children = children, .process.ended = on_ended, .told = -1, .program = -1};
}

bool guard_prepare(struct guard *guard, int told)
{
    guard->told = fcntl(told, F_DUPFD_CLOEXEC, 0);
    return guard->told >= 0;
}

bool guard_start(struct guard *guard, pid_t program)
{
    char path[PATH_MAX];

    if (guard->told < 0) {
        return true;
    }
    guard->program = pidfd_open(program, 0);
    const char *const argv[] = {path, GUARD_OPTION, NULL};
    const struct child_way way = {
        .argv = argv, .fds = {0, 0, 0, guard->told, guard->program}, .prepare = outlive_keeper};
    const bool ok = guard->program >= 0 && child_find_beside("flyinit", path, sizeof path) &&
                    child_start(guard->children, &guard->process, &way);
    close_once(&guard->told);
    return ok;
}

bool guard_stop(struct guard *guard)
{
    const bool started = guard->program >= 0;

    if (guard->process.pid != 0) {
        (void)kill(guard->process.pid, SIGKILL);
        (void)waitpid(guard->process.pid, NULL, 0);
        fly_list_drop(&guard->process.link);
        guard->process.pid = 0;
    }
    close_once(&guard->told);
    close_once(&guard->program);
    return started;
}
