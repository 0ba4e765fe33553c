#include "node/net/ports/holder.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/net/proxy/haproxy.h"
#include "node/runtime/keeper/base/packet.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/process.h"

#define HANDOVER_SOCKET "holder.sock"
#define PROCESS_NAME "flylight-hold"

/* The holder's first descriptors. */
enum { CHANNEL, HANDOVER, FIRST_HELD };

static const struct fly_bytes packet = {(const uint8_t *)"s", 1};

/* The directory's own path may be too long for an address. */
static struct sockaddr_un address_in(int dir, const char *name)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/%s", dir, name);
    return at;
}

/* --- the node --- */

int holder_listen(int dir, const char *name, int type)
{
    const struct sockaddr_un at = address_in(dir, name);
    const int fd = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return -1;
    }
    (void)unlinkat(dir, name, 0);
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, SOMAXCONN) != 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

/* This happens once, at the node's start, so it may wait a moment for the holder. */
void holder_take_over(int dir, void (*take)(void *user, const char *name, int fd), void *user)
{
    const struct timeval patience = {.tv_sec = 2};
    const struct sockaddr_un at = address_in(dir, HANDOVER_SOCKET);
    const int from = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    char byte = 0;
    int fd = -1;

    if (from < 0) {
        return;
    }
    const bool connected =
        setsockopt(from, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) == 0 &&
        connect(from, (const struct sockaddr *)&at, sizeof at) == 0;
    while (connected && packet_receive(from, &byte, 1, &fd) > 0 && fd >= 0) {
        struct sockaddr_un own = {.sun_family = AF_UNIX};
        socklen_t size = sizeof own - 1;
        (void)getsockname(fd, (struct sockaddr *)&own, &size);
        const char *slash = strrchr(own.sun_path, '/');
        take(user, slash != NULL ? slash + 1 : "", fd);
    }
    (void)close(from);
}

static int spawn(struct holder *h, int handover)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
        return errno;
    }
    const struct fly_process process = {
        .argv = (const char *const[]){PROCESS_NAME, HOLDER_COMMAND, NULL},
        .program = "/proc/self/exe",
        .directory = "/",
        .files = {FLY_FILE_COPY(ends[1]), FLY_FILE_COPY(handover), FLY_FILE_NULL(O_WRONLY)},
        .closes_others = true,
        .group = FLY_GROUP_OWN_SESSION,
        .signals = FLY_SIGNALS_RESET};
    const int error = fly_process_start(&process, &h->pid);
    (void)close(ends[1]);
    if (error != 0) {
        (void)close(ends[0]);
    }
    h->channel = ends[0];
    return error;
}

bool holder_start(struct holder *h, int dir)
{
    if (h->pid != 0 && waitpid(h->pid, NULL, WNOHANG) == 0) {
        return false;
    }
    holder_leave(h);
    const int handover = holder_listen(dir, HANDOVER_SOCKET, SOCK_SEQPACKET);
    const int error = handover >= 0 ? spawn(h, handover) : errno;
    if (handover >= 0) {
        (void)close(handover);
    }
    if (error != 0) {
        fly_log_warn("domains.sockets_not_held", F_STR("error", strerror(error)),
                     F_STR("effect", "routes to other ports fail while this node restarts"));
    }
    return error == 0;
}

bool holder_give(const struct holder *h, int fd)
{
    return h->pid == 0 || packet_send(h->channel, packet, fd);
}

void holder_leave(struct holder *h)
{
    if (h->pid != 0) {
        (void)close(h->channel);
    }
    h->pid = 0;
}

/* --- the holder --- */

struct held {
    struct pollfd *fds;
    size_t count;
    int64_t until_ms; /* 0: the node runs */
};

static void add(struct held *held, int fd, short events)
{
    held->fds = reallocarray(held->fds, held->count + 1, sizeof *held->fds);
    FLY_CHECK(held->fds != NULL);
    held->fds[held->count++] = (struct pollfd){.fd = fd, .events = events};
}

static void hear_node(struct held *held)
{
    char byte = 0;
    int fd = -1;
    ssize_t size = 0;

    while ((size = packet_receive(CHANNEL, &byte, 1, &fd)) > 0) {
        if (fd >= 0) {
            add(held, fd, 0); /* poll reports its shutdown anyway */
        }
    }
    if (size == 0 || errno != EAGAIN) {
        held->fds[CHANNEL].fd = -1;
        held->until_ms = fly_clock_boot_ms() + 1000 * strtol(HAPROXY_LEFT_S, NULL, 10);
    }
}

/* False: the holder's work is done. */
static bool hold(struct held *held)
{
    const int64_t left_ms = held->until_ms != 0 ? held->until_ms - fly_clock_boot_ms() : -1;

    if (held->until_ms != 0 && (left_ms <= 0 || held->count == FIRST_HELD)) {
        return false;
    }
    if (poll(held->fds, held->count, (int)left_ms) < 0) {
        return errno == EINTR;
    }
    for (size_t i = held->count; i-- > FIRST_HELD;) {
        if (held->fds[i].revents != 0) {
            (void)close(held->fds[i].fd);
            held->fds[i] = held->fds[--held->count];
        }
    }
    if (held->fds[CHANNEL].revents != 0) {
        hear_node(held);
    }
    if (held->fds[HANDOVER].revents == 0) {
        return true;
    }
    const int next = accept4(HANDOVER, NULL, NULL, SOCK_CLOEXEC);
    for (size_t i = FIRST_HELD; i < held->count && packet_send(next, packet, held->fds[i].fd);) {
        i++;
    }
    return false;
}

int holder_main(void)
{
    struct held held = {.count = 0};

    (void)prctl(PR_SET_NAME, PROCESS_NAME);
    add(&held, CHANNEL, POLLIN);
    add(&held, HANDOVER, POLLIN);
    while (hold(&held)) {
    }
    free(held.fds);
    return EXIT_SUCCESS;
}
