#include "client/deploy/builder/build_log.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/file.h"
#include "proto/model/app/app_life.h"

enum { READ_BYTES = 4096, POLL_MS = 200 };

static const struct app_view *watched;
static uint8_t tail[APP_BUILD_LOG_MAX + READ_BYTES];
static size_t tail_size;

void build_log_watch(const struct app_view *view)
{
    watched = view;
}

bool build_log_is_wanted(void)
{
    return watched != NULL && watched->app != NULL && !app_has_release(watched->app);
}

/* False: the output has ended. */
static bool copy_piece(int output)
{
    const ssize_t size = read(output, tail + tail_size, READ_BYTES);

    if (size <= 0) {
        return false;
    }
    (void)fly_write_all(STDERR_FILENO, tail + tail_size, (size_t)size);
    tail_size += (size_t)size;
    if (tail_size > APP_BUILD_LOG_MAX) {
        memmove(tail, tail + tail_size - APP_BUILD_LOG_MAX, APP_BUILD_LOG_MAX);
        tail_size = APP_BUILD_LOG_MAX;
    }
    return true;
}

static bool has_ended(pid_t child)
{
    siginfo_t info = {.si_signo = 0};

    return waitid(P_PID, (id_t)child, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

/* A build may leave a process behind that keeps the pipe open. */
void build_log_relay(int output, pid_t child)
{
    struct pollfd source = {.fd = output, .events = POLLIN};
    bool is_stopping = false;

    for (;;) {
        const bool ended = has_ended(child);
        const int ready = poll(&source, 1, ended ? 0 : POLL_MS);
        if (ready > 0 ? !copy_piece(output) : ended) {
            return;
        }
        if (session_interrupted() && (!is_stopping || ready < 0)) {
            is_stopping = true;
            (void)kill(child, SIGTERM);
        }
    }
}

void build_log_forget(void)
{
    tail_size = 0;
}

ProtobufCBinaryData build_log_text(void)
{
    return (ProtobufCBinaryData){tail_size, tail};
}
