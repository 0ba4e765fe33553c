#include "node/platform/runtime/keeper/fs/idmap.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/vm.h"

enum { PATH_SIZE = 64 };

static bool put_map(pid_t pid, const char *name, uint32_t ids)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool ok = fd >= 0 && dprintf(fd, "0 %u %d\n", ids, VM_IDS) > 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return ok;
}

/* A user namespace that maps an image's numbers to the VM's ids. The kernel makes one only for a
 * process, which then has nothing to do. -1: errno. */
int idmap_open(uint32_t ids)
{
    char path[PATH_SIZE];
    pid_t keeper = getpid();
    pid_t pid = (pid_t)syscall(SYS_clone, CLONE_NEWUSER | SIGCHLD, NULL, NULL, NULL, NULL);

    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        while (getppid() == keeper) { /* the keeper may have died before the prctl */
            (void)pause();
        }
        _exit(0);
    }
    if (pid < 0) {
        return -1;
    }
    (void)snprintf(path, sizeof path, "/proc/%d/ns/user", pid);
    int fd = put_map(pid, "uid_map", ids) && put_map(pid, "gid_map", ids)
                 ? open(path, O_RDONLY | O_CLOEXEC)
                 : -1;
    int error = errno;
    (void)kill(pid, SIGKILL);
    (void)waitpid(pid, NULL, 0);
    errno = error;
    return fd;
}

int idmap_clone(const char *source, int ids, uint64_t attributes)
{
    struct mount_attr how = {.attr_set = MOUNT_ATTR_IDMAP | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                                         attributes,
                             .userns_fd = (unsigned)ids};
    const int tree = open_tree(AT_FDCWD, source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);

    if (tree < 0 || mount_setattr(tree, "", AT_EMPTY_PATH, &how, sizeof how) == 0) {
        return tree;
    }
    const int error = errno;
    (void)close(tree);
    errno = error;
    return -1;
}

static bool make_mount_point(int tree, const char *target)
{
    struct stat info;

    return fstat(tree, &info) == 0 &&
           (S_ISDIR(info.st_mode) ? mkdir(target, 0755) : mknod(target, S_IFREG | 0644, 0)) == 0;
}

bool idmap_mount(const char *source, const char *target, int ids, uint64_t attributes)
{
    const int tree = idmap_clone(source, ids, attributes);
    bool ok = tree >= 0 && (target == NULL ||
                            (make_mount_point(tree, target) &&
                             move_mount(tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) == 0));
    int error = errno;

    if (tree >= 0) {
        (void)close(tree);
    }
    errno = error;
    return ok;
}

const char *idmap_error(int error)
{
    return error == EINVAL || error == ENOSYS ? "ID-mapped mounts are not supported: they require "
                                                "Linux 5.19, and ext4, xfs or btrfs"
                                              : strerror(error);
}
