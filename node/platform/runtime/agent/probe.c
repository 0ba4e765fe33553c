#include "node/platform/runtime/agent/probe.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/fanotify.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/idmap.h"
#include "proto/base/process.h"

enum { NAMESPACES = CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWIPC | CLONE_NEWUTS };

static bool is_refusal(int error)
{
    return error == EPERM || error == EACCES || error == EINVAL || error == ENOSYS;
}

/* The child makes only system calls, because the caller may have threads. */
static enum runtime_obstacle try_namespaces(void)
{
    const pid_t child = (pid_t)syscall(SYS_clone, NAMESPACES | SIGCHLD, NULL, NULL, NULL, NULL);

    if (child == 0) {
        const bool denied =
            mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0 && is_refusal(errno);
        (void)syscall(SYS_exit_group, denied ? RUNTIME_MOUNTS_DENIED : RUNTIME_NO_OBSTACLE);
    }
    if (child < 0) {
        return is_refusal(errno) ? RUNTIME_NAMESPACES_DENIED : RUNTIME_NO_OBSTACLE;
    }
    return fly_process_wait(child) == RUNTIME_MOUNTS_DENIED ? RUNTIME_MOUNTS_DENIED
                                                            : RUNTIME_NO_OBSTACLE;
}

static bool is_read_only(const char *path)
{
    return access(path, W_OK) != 0 && errno == EROFS;
}

/* With version 1, the top directory is read-only on ordinary hosts too. */
static bool are_cgroups_read_only(void)
{
    return is_read_only("/sys/fs/cgroup/cgroup.procs") ||
           is_read_only("/sys/fs/cgroup/pids/cgroup.procs");
}

static bool are_user_ids_denied(void)
{
    const int namespace_fd = idmap_open(CONTAINER_IDS_MIN);

    if (namespace_fd < 0) {
        return is_refusal(errno);
    }
    (void)close(namespace_fd);
    return false;
}

enum runtime_obstacle probe_kernel(void)
{
    const enum runtime_obstacle obstacle = try_namespaces();

    if (obstacle != RUNTIME_NO_OBSTACLE) {
        return obstacle;
    }
    if (are_cgroups_read_only()) {
        return RUNTIME_CGROUPS_READ_ONLY;
    }
    return are_user_ids_denied() ? RUNTIME_USER_IDS_DENIED : RUNTIME_NO_OBSTACLE;
}

/* Without FAN_ONDIR, the mark on a directory makes no process wait. */
Fly__V1__DatabaseGuard probe_database_guard(void)
{
    if (geteuid() != 0) {
        return FLY__V1__DATABASE_GUARD__DATABASE_GUARD_UNKNOWN;
    }
    const int group = fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC, O_RDONLY);
    const bool is_marked =
        group >= 0 && fanotify_mark(group, FAN_MARK_ADD, FAN_OPEN_PERM, AT_FDCWD, "/") == 0;
    const bool is_refused = !is_marked && is_refusal(errno);

    if (group >= 0) {
        (void)close(group);
    }
    return is_marked    ? FLY__V1__DATABASE_GUARD__DATABASE_GUARD_PERMISSION
           : is_refused ? FLY__V1__DATABASE_GUARD__DATABASE_GUARD_FENCE
                        : FLY__V1__DATABASE_GUARD__DATABASE_GUARD_UNKNOWN;
}
