/*
 * killer - a preload: a program ends by SIGKILL right before the Nth call with which it changes
 * something outside of itself.
 *
 * FLY_KILLS names a folder. Its file that is named like the program holds a struct fuse, which all
 * processes of that program share: it can be lit at any time, and tells where it went off. Programs
 * without a file live on.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

struct fuse {
    _Atomic int calls; /* until the one that is not made; 0 and below: it is out */
    char last[28];     /* that one's name */
};

static struct fuse *fuse;

__attribute__((constructor)) static void find_fuse(void)
{
    char path[PATH_MAX];
    const char *folder = getenv("FLY_KILLS");

    (void)snprintf(path, sizeof path, "%s/%s", folder != NULL ? folder : "",
                   program_invocation_short_name);
    int fd = folder != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd >= 0) {
        void *memory = mmap(NULL, sizeof *fuse, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        fuse = memory != MAP_FAILED ? memory : NULL;
        (void)close(fd);
    }
}

static void count(const char *name)
{
    if (fuse == NULL || atomic_load(&fuse->calls) <= 0 || atomic_fetch_sub(&fuse->calls, 1) != 1) {
        return;
    }
    (void)snprintf(fuse->last, sizeof fuse->last, "%s", name);
    (void)syscall(SYS_kill, getpid(), SIGKILL);
    (void)syscall(SYS_exit_group, 128 + SIGKILL); /* process 1 of a VM does not hear itself */
}

/* CALL(what it returns, name, (its parameters), their names) */
#define CALL(type, name, parameters, ...)                                                          \
    type name parameters                                                                           \
    {                                                                                              \
        static type(*next) parameters;                                                             \
                                                                                                   \
        count(#name);                                                                              \
        if (next == NULL) {                                                                        \
            *(void **)&next = dlsym(RTLD_NEXT, #name);                                             \
        }                                                                                          \
        return next(__VA_ARGS__);                                                                  \
    }

CALL(int, mkdir, (const char *path, mode_t mode), path, mode)
CALL(int, mkdirat, (int dir, const char *path, mode_t mode), dir, path, mode)
CALL(int, unlink, (const char *path), path)
CALL(int, unlinkat, (int dir, const char *path, int flags), dir, path, flags)
CALL(int, rmdir, (const char *path), path)
CALL(int, rename, (const char *from, const char *to), from, to)
CALL(int, renameat, (int from, const char *old, int to, const char *new), from, old, to, new)
CALL(int, fsync, (int fd), fd)
CALL(int, fdatasync, (int fd), fd)
CALL(ssize_t, write, (int fd, const void *bytes, size_t size), fd, bytes, size)
CALL(ssize_t, send, (int fd, const void *bytes, size_t size, int flags), fd, bytes, size, flags)
CALL(ssize_t, sendmsg, (int fd, const struct msghdr *message, int flags), fd, message, flags)
CALL(int, connect, (int fd, __CONST_SOCKADDR_ARG to, socklen_t size), fd, to, size)
CALL(int, mount,
     (const char *from, const char *to, const char *type, unsigned long flags, const void *data),
     from, to, type, flags, data)
CALL(int, umount2, (const char *path, int flags), path, flags)
CALL(int, kill, (pid_t pid, int number), pid, number)
CALL(pid_t, fork, (void), )
CALL(int, posix_spawnp,
     (pid_t * pid, const char *path, const posix_spawn_file_actions_t *files,
      const posix_spawnattr_t *attributes, char *const *argv, char *const *env),
     pid, path, files, attributes, argv, env)
CALL(int, execvp, (const char *path, char *const *argv), path, argv)
