#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/process.h"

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
    const struct fly_process process = {
        .argv = argv,
        .directory = "/", /* a shell complains if the node's working directory has been removed */
        .files = {stream >= 0 ? FLY_FILE_COPY(stream) : FLY_FILE_NULL(O_RDWR),
                  FLY_FILE_COPY(STDIN_FILENO), FLY_FILE_OPEN(words, O_WRONLY | O_CREAT | O_TRUNC)},
        .closes_others = true,
        .group = FLY_GROUP_OWN_SESSION,
        .signals = FLY_SIGNALS_RESET};

    return fly_process_start(&process, pid);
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
