#include "node/platform/runtime/keeper/base/child.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

/* First above all that will be replaced, then down to their places. */
static bool place_fds(const int fds[static CHILD_FDS])
{
    int high[CHILD_FDS];

    for (int i = 0; i < CHILD_FDS; i++) {
        int fd = fds[i] > 0 ? fds[i] : open("/dev/null", O_RDWR | O_CLOEXEC);
        high[i] = fcntl(fd, F_DUPFD_CLOEXEC, CHILD_FDS);
        if (high[i] < 0) {
            return false;
        }
    }
    for (int i = 0; i < CHILD_FDS; i++) {
        /* past the standard three only those that were asked for */
        if ((i <= STDERR_FILENO || fds[i] > 0) && dup2(high[i], i) < 0) {
            return false;
        }
    }
    return true;
}

/* Newer versions of crun still write to the mount point, which systemd has made read-only. */
static bool hide_unified(void)
{
    static const char path[] = "/sys/fs/cgroup/unified";

    return unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
           umount2(path, MNT_DETACH) == 0 &&
           (access(path, W_OK) == 0 || mount("unified", path, "tmpfs", 0, "mode=755") == 0);
}

/* A runtime must be where a VM cannot write to it through /proc. crun sees to that itself, and
 * begins anew there, which takes half of its time; unless it finds it done. Returns if it is not
 * crun, or cannot be done. */
static void run_read_only(const char *const *argv)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    char path[PATH_MAX];
    int file = -1;

    if (strcmp(argv[0], "crun") != 0) {
        return;
    }
    for (const char *at = getenv("PATH"); file < 0 && at != NULL && at[0] != '\0';) {
        size_t size = strcspn(at, ":");
        (void)snprintf(path, sizeof path, "%.*s/crun", (int)size, at);
        file = open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
        at += size + (at[size] == ':');
    }
    if (file >= 0 && mount_setattr(file, "", AT_EMPTY_PATH, &read_only, sizeof read_only) == 0 &&
        setenv("_LIBCONTAINER_CLONED_BINARY", "1", 1) == 0) {
        (void)fexecve(file, (char *const *)argv, environ);
        (void)unsetenv("_LIBCONTAINER_CLONED_BINARY");
    }
}

/* The command matters more than its score, so a failure is ignored. */
static void set_oom_score(int adjustment)
{
    const int fd = adjustment != 0 ? open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC) : -1;

    if (fd >= 0) {
        (void)dprintf(fd, "%d", adjustment);
        (void)close(fd);
    }
}

static _Noreturn void become(const struct child_way *way, pid_t keeper)
{
    const struct sigaction standard = {.sa_handler = SIG_DFL};
    sigset_t none;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    for (int number = 1; number < NSIG; number++) {
        (void)sigaction(number, &standard, NULL); /* what is ignored here stays so in a program */
    }
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    if (getppid() != keeper) {
        _exit(CHILD_NOT_RUN); /* it was killed meanwhile */
    }
    set_oom_score(way->oom_score_adj);
    if (place_fds(way->fds) && (!way->without_unified || hide_unified()) &&
        (way->prepare == NULL || way->prepare())) {
        run_read_only(way->argv);
        (void)execvp(way->argv[0], (char *const *)way->argv);
    }
    (void)dprintf(STDERR_FILENO, "cannot run %s: %s\n", way->argv[0], strerror(errno));
    _exit(CHILD_NOT_RUN);
}

bool child_start(struct fly_list *list, struct child *child, const struct child_way *way)
{
    pid_t keeper = getpid();
    pid_t pid = fork();

    if (pid == 0) {
        become(way, keeper);
    }
    if (pid < 0) {
        return false;
    }
    return child_adopt(list, child, pid);
}

bool child_adopt(struct fly_list *list, struct child *child, pid_t pid)
{
    siginfo_t info;

    FLY_CHECK(child->pid == 0);
    if (pid <= 0 || waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0) {
        return false;
    }
    child->pid = pid;
    fly_list_append(list, &child->link);
    return true;
}

static struct child *find(struct fly_list *list, pid_t pid)
{
    for (struct fly_list *at = list->next; at != list; at = at->next) {
        struct child *child = FLY_CONTAINER(at, struct child, link);
        if (child->pid == pid) {
            return child;
        }
    }
    return NULL; /* left behind by a runtime */
}

void children_reap(struct fly_list *list)
{
    int status = 0;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        struct child *child = find(list, pid);
        if (child != NULL) {
            fly_list_drop(&child->link);
            child->pid = 0;
            child->ended(child, status);
        }
    }
}

bool child_find_beside(const char *program, char *out, size_t max)
{
    const ssize_t size = readlink("/proc/self/exe", out, max - 1);

    if (size <= 0) {
        return false;
    }
    out[size] = '\0';
    char *name = strrchr(out, '/') + 1;
    return fly_copy_string(name, max - (size_t)(name - out), program) && access(out, X_OK) == 0;
}
