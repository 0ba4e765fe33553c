#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/runtime/agent/agent_parts.h"
#include "proto/base/check.h"

static void on_ended(struct loop_watch *watch, uint32_t events)
{
    struct child_run *child = FLY_CONTAINER(watch, struct child_run, watch);
    int status = 0;

    (void)events;
    if (waitpid(child->pid, &status, WNOHANG) != child->pid) {
        return;
    }
    loop_close(child->loop, watch);
    child->ended(child, status);
}

/* Neither this thread's signals nor this process's files and terminal are any business of the
 * program, which may go on when this process is killed. */
static int spawn(pid_t *pid, const char *const *argv, const char *words, int stream)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t all;
    sigset_t none;

    (void)sigfillset(&all);
    (void)sigemptyset(&none);
    int wrong = posix_spawnattr_init(&attributes);
    if (wrong != 0) {
        return wrong;
    }
    wrong = posix_spawn_file_actions_init(&files);
    if (wrong == 0) {
        (void)posix_spawnattr_setsigdefault(&attributes, &all);
        (void)posix_spawnattr_setsigmask(&attributes, &none);
        (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK |
                                                        POSIX_SPAWN_SETSID);
        const int steps[] = {
            stream >= 0
                ? posix_spawn_file_actions_adddup2(&files, stream, STDIN_FILENO)
                : posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDWR, 0),
            posix_spawn_file_actions_adddup2(&files, STDIN_FILENO, STDOUT_FILENO),
            posix_spawn_file_actions_addopen(&files, STDERR_FILENO, words,
                                             O_WRONLY | O_CREAT | O_TRUNC, 0600),
            posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1),
        };
        for (size_t i = 0; i < FLY_ARRAY_COUNT(steps); i++) {
            wrong = wrong != 0 ? wrong : steps[i];
        }
        wrong = wrong != 0
                    ? wrong
                    : posix_spawnp(pid, argv[0], &files, &attributes, (char *const *)argv, environ);
        (void)posix_spawn_file_actions_destroy(&files);
    }
    (void)posix_spawnattr_destroy(&attributes);
    return wrong;
}

bool child_run(struct child_run *child, const char *const *argv, const char *words)
{
    return child_run_stream(child, argv, words, -1);
}

bool child_run_stream(struct child_run *child, const char *const *argv, const char *words,
                      int stream)
{
    int wrong = spawn(&child->pid, argv, words, stream);

    if (wrong != 0) {
        errno = wrong;
        return false;
    }
    int fd = pidfd_open(child->pid, 0);
    child->watch.ready = on_ended;
    if (fd >= 0 && loop_watch(child->loop, &child->watch, fd, EPOLLIN)) {
        return true;
    }
    int kept = errno;
    (void)kill(child->pid, SIGKILL);
    (void)waitpid(child->pid, NULL, 0);
    errno = kept;
    return false;
}
