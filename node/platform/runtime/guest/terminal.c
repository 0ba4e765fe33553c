#include "node/platform/runtime/guest/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/guest/session.h"
#include "node/platform/runtime/guest/told.h"

enum {
    CHUNK_BYTES = 16384,
    /* More than a terminal buffers. A process that the program left behind may print for ever. */
    LAST_BYTES_MAX = 256 << 10,
};

/* One direction. It reads again only after it has written all. */
struct flow {
    int from; /* -1: ended */
    int to;
    size_t written;
    size_t size;
    char data[CHUNK_BYTES];
};

static bool is_pending(const struct flow *flow)
{
    return flow->written < flow->size;
}

static struct pollfd interest_of(const struct flow *flow)
{
    return is_pending(flow) ? (struct pollfd){.fd = flow->to, .events = POLLOUT}
                            : (struct pollfd){.fd = flow->from, .events = POLLIN};
}

/* Returns the number of bytes that it has read. */
static size_t fill(struct flow *flow)
{
    const ssize_t size = read(flow->from, flow->data, sizeof flow->data);

    if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) {
        flow->from = -1;
    }
    flow->written = 0;
    flow->size = size > 0 ? (size_t)size : 0;
    return flow->size;
}

/* False: nobody takes the data any more. A full terminal reports that only in `events`. */
static bool flush(struct flow *flow, short events)
{
    const ssize_t size = write(flow->to, flow->data + flow->written, flow->size - flow->written);

    if (size < 0 && ((errno != EAGAIN && errno != EINTR) || (events & (POLLHUP | POLLERR)) != 0)) {
        flow->from = -1;
        flow->written = flow->size;
        return false;
    }
    flow->written += size > 0 ? (size_t)size : 0;
    return true;
}

/* False: as with flush. */
static bool advance(struct flow *flow, short events)
{
    if (events != 0 && !is_pending(flow)) {
        (void)fill(flow);
        events = 0;
    }
    return !is_pending(flow) || flush(flow, events);
}

static void drain(struct flow *output)
{
    for (size_t total = 0; is_pending(output) || (output->from >= 0 && total < LAST_BYTES_MAX);) {
        struct pollfd ready = interest_of(output);
        if (is_pending(output)) {
            (void)poll(&ready, 1, -1);
            (void)flush(output, ready.revents);
        } else if (fill(output) == 0) {
            return;
        } else {
            total += output->size;
        }
    }
}

static _Noreturn void relay(int master, int signals, pid_t session)
{
    static struct flow input = {.from = STDIN_FILENO};
    static struct flow output = {.to = STDOUT_FILENO};
    struct signalfd_siginfo signal;
    int status = 0;

    input.to = output.from = master;
    for (int fd = STDIN_FILENO; fd <= STDOUT_FILENO; fd++) {
        (void)fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
    }
    for (;;) {
        struct pollfd ready[] = {
            interest_of(&input), interest_of(&output), {.fd = signals, .events = POLLIN}};
        (void)poll(ready, 3, -1);
        (void)advance(&input, ready[0].revents);
        if (!advance(&output, ready[1].revents)) {
            (void)close(master); /* hangs the session up */
            input.from = -1;
            input.written = input.size;
        }
        if (ready[2].revents == 0 || read(signals, &signal, sizeof signal) < 0) {
            continue;
        }
        if (signal.ssi_signo == SIGHUP || signal.ssi_signo == SIGTERM) {
            (void)kill(session, (int)signal.ssi_signo);
        } else if (waitpid(session, &status, WNOHANG) == session) {
            drain(&output);
            told_end(status);
        }
    }
}

static _Noreturn void refuse(void)
{
    const int reason = errno;

    (void)fprintf(stderr, "cannot create a terminal: %s\r\n", strerror(reason));
    told_refuse(reason);
}

static void attach(int slave)
{
    if (setsid() < 0 || ioctl(slave, TIOCSCTTY, 0) != 0) {
        refuse();
    }
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        (void)dup2(slave, fd);
    }
}

/* Returns the master. */
static int open_pair(struct terminal_request request, int *slave)
{
    const struct winsize window = {.ws_row = request.rows, .ws_col = request.columns};
    const int master = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);

    if (master < 0 || unlockpt(master) != 0 || ioctl(master, TIOCSWINSZ, &window) != 0) {
        refuse();
    }
    *slave = ioctl(master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (*slave < 0) {
        refuse();
    }
    return master;
}

static bool take_request(struct terminal_request *request)
{
    _Static_assert(sizeof *request < sizeof(struct session_order), "a request is no order");

    return recv(TOLD_FD, request, sizeof *request, MSG_PEEK | MSG_TRUNC | MSG_DONTWAIT) ==
               (ssize_t)sizeof *request &&
           recv(TOLD_FD, request, sizeof *request, MSG_DONTWAIT) > 0;
}

void terminal_enter(void)
{
    struct terminal_request request;
    sigset_t all;
    sigset_t before;
    int slave = -1;

    if (!take_request(&request)) {
        return;
    }
    const int master = open_pair(request, &slave);
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    const int signals = signalfd(-1, &all, SFD_CLOEXEC);
    const pid_t session = signals >= 0 ? fork() : -1;
    if (session < 0) {
        refuse();
    }
    if (session > 0) {
        (void)close(slave);
        (void)close(TOLD_FD);
        relay(master, signals, session);
    }
    attach(slave);
    (void)close(slave);
    (void)close(master);
    (void)close(signals);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
}
