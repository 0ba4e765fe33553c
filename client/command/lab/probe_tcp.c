#include "client/command/lab/probe_tcp.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { STACK_SIZE = 512 << 10 };

/* Belongs to its thread, which may outlast the probe. */
struct lookup {
    char host[NI_MAXHOST];
    char service[8];
    int timeout_ms;
    int answer;
};

static struct probe_tcp dial(const struct addrinfo *to)
{
    struct probe_tcp probe = {
        .fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0),
        .events = POLLOUT};

    if (probe.fd < 0) {
        probe.error = errno;
    } else if (connect(probe.fd, to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS) {
        probe.error = errno;
        (void)close(probe.fd);
        probe.fd = -1;
    }
    return probe;
}

static int dial_each(const struct addrinfo *all, int timeout_ms)
{
    int count = 0;
    int error = EHOSTUNREACH;

    for (const struct addrinfo *to = all; to != NULL; to = to->ai_next) {
        count++;
    }
    for (const struct addrinfo *to = all; to != NULL && error != 0; to = to->ai_next) {
        const struct probe_tcp probe = dial(to);
        struct pollfd ready = {.fd = probe.fd, .events = probe.events};
        error = probe.error;
        if (probe.fd >= 0) {
            error = poll(&ready, 1, timeout_ms / count) > 0 ? probe_tcp_finish(&probe) : ETIMEDOUT;
            (void)close(probe.fd);
        }
    }
    return error;
}

static void *look_up(void *user)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct lookup *lookup = user;
    struct addrinfo *all = NULL;
    int error = getaddrinfo(lookup->host, lookup->service, &hints, &all);

    if (error == 0) {
        error = dial_each(all, lookup->timeout_ms);
        freeaddrinfo(all);
    } else if (error == EAI_SYSTEM && errno != 0) {
        error = errno;
    }
    (void)send(lookup->answer, &error, sizeof error, MSG_NOSIGNAL);
    (void)close(lookup->answer);
    free(lookup);
    return NULL;
}

static struct probe_tcp start_lookup(struct lookup order)
{
    pthread_attr_t attributes;
    pthread_t thread;
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return (struct probe_tcp){.fd = -1, .error = errno};
    }
    struct lookup *lookup = malloc(sizeof *lookup);
    FLY_CHECK(lookup != NULL && pthread_attr_init(&attributes) == 0);
    *lookup = order;
    lookup->answer = ends[1];
    (void)pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    (void)pthread_attr_setstacksize(&attributes, STACK_SIZE);
    const int error = pthread_create(&thread, &attributes, look_up, lookup);
    (void)pthread_attr_destroy(&attributes);
    if (error != 0) {
        (void)close(ends[0]);
        (void)close(ends[1]);
        free(lookup);
        return (struct probe_tcp){.fd = -1, .error = error};
    }
    return (struct probe_tcp){.fd = ends[0], .events = POLLIN};
}

struct probe_tcp probe_tcp_start(const char *host, unsigned port, int64_t timeout_ms)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    struct lookup order = {.timeout_ms = (int)timeout_ms};
    struct addrinfo *to = NULL;

    (void)snprintf(order.service, sizeof order.service, "%u", port);
    if (getaddrinfo(host, order.service, &hints, &to) != 0) {
        (void)fly_copy_string(order.host, sizeof order.host, host);
        return start_lookup(order);
    }
    const struct probe_tcp probe = dial(to);
    freeaddrinfo(to);
    return probe;
}

int probe_tcp_finish(const struct probe_tcp *probe)
{
    int error = EIO;
    socklen_t size = sizeof error;

    if (probe->events == POLLIN) {
        (void)recv(probe->fd, &error, sizeof error, MSG_DONTWAIT);
    } else {
        (void)getsockopt(probe->fd, SOL_SOCKET, SO_ERROR, &error, &size);
    }
    return error;
}

bool probe_tcp_is_local(int error)
{
    return error == EMFILE || error == ENFILE || error == ENOMEM || error == ENOBUFS ||
           error == EAGAIN || error == EAI_MEMORY;
}

const char *probe_tcp_text(int error)
{
    return error < 0 ? gai_strerror(error) : strerror(error);
}
