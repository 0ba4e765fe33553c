#include "proto/base/process.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/check.h"

static int add_actions(posix_spawn_file_actions_t *actions, const struct fly_process *p)
{
    int last = STDERR_FILENO;
    int error = 0;

    if (p->directory != NULL) {
        error = posix_spawn_file_actions_addchdir_np(actions, p->directory);
    } else if (p->directory_fd != NULL) {
        error = posix_spawn_file_actions_addfchdir_np(actions, *p->directory_fd);
    }
    for (int i = 0; i < FLY_PROCESS_FILES_MAX && error == 0; i++) {
        const struct fly_process_file *file = &p->files[i];
        if (file->copies) {
            error = posix_spawn_file_actions_adddup2(actions, file->fd, i);
        } else if (file->path != NULL) {
            error = posix_spawn_file_actions_addopen(actions, i, file->path, file->flags, 0600);
        } else {
            continue;
        }
        last = i > last ? i : last;
    }
    return error == 0 && p->closes_others
               ? posix_spawn_file_actions_addclosefrom_np(actions, last + 1)
               : error;
}

static void set_attributes(posix_spawnattr_t *attributes, const struct fly_process *p)
{
    const int flags = (p->group == FLY_GROUP_OWN ? POSIX_SPAWN_SETPGROUP : 0) |
                      (p->group == FLY_GROUP_OWN_SESSION ? POSIX_SPAWN_SETSID : 0) |
                      (p->signals != FLY_SIGNALS_INHERITED ? POSIX_SPAWN_SETSIGMASK : 0) |
                      (p->signals == FLY_SIGNALS_RESET ? POSIX_SPAWN_SETSIGDEF : 0);
    sigset_t none;
    sigset_t all;

    (void)sigemptyset(&none);
    (void)sigfillset(&all);
    FLY_CHECK(posix_spawnattr_setsigmask(attributes, &none) == 0 &&
              posix_spawnattr_setsigdefault(attributes, &all) == 0 &&
              posix_spawnattr_setflags(attributes, (short)flags) == 0);
}

int fly_process_start(const struct fly_process *process, pid_t *pid)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    pid_t child = 0;

    FLY_CHECK(posix_spawn_file_actions_init(&actions) == 0 &&
              posix_spawnattr_init(&attributes) == 0);
    set_attributes(&attributes, process);
    int error = add_actions(&actions, process);
    if (error == 0) {
        error = posix_spawnp(&child, process->program != NULL ? process->program : process->argv[0],
                             &actions, &attributes, (char *const *)(uintptr_t)process->argv,
                             process->environment != NULL ? process->environment : environ);
    }
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    if (error == 0) {
        *pid = child;
    }
    return error;
}

int fly_process_wait(pid_t pid)
{
    int status = 0;

    while (waitpid(pid, &status, 0) < 0) {
        if (errno != EINTR) {
            return -1;
        }
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}
