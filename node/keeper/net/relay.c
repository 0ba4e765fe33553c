#include "node/keeper/net/relay.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/check.h"

enum {
    CHUNK = 65536,  /* what a pipe holds */
    TURNS_MAX = 16, /* chunks that one connection moves before others get their turn */
};

/* One direction. Bytes wait in a pipe, so that they never enter this process. */
struct way {
    int pipe[2];
    size_t held;
    bool ended; /* nothing more comes */
    bool shut;  /* and the other side knows */
};

struct link {
    struct fly_list link;
    struct relay *relay;
    struct dial dial;
    struct loop_watch sides[2]; /* the caller's, the VM's */
    struct way ways[2];         /* from each side to the other */
};

static void link_end(struct link *l)
{
    struct relay *relay = l->relay;

    dial_drop(&l->dial);
    for (int i = 0; i < 2; i++) {
        loop_close(relay->loop, &l->sides[i]);
        if (l->ways[i].pipe[0] >= 0) {
            (void)close(l->ways[i].pipe[0]);
            (void)close(l->ways[i].pipe[1]);
        }
    }
    fly_list_drop(&l->link);
    free(l);
    if (relay->count-- == relay->max && relay->listener.fd >= 0) {
        loop_change(relay->loop, &relay->listener, EPOLLIN);
    }
}

void relay_spoil(int fd)
{
    const struct linger reset = {.l_onoff = 1};

    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

/* An end in the middle must not look like the end. */
static void link_break(struct link *l)
{
    relay_spoil(l->sides[0].fd);
    if (l->sides[1].fd >= 0) {
        relay_spoil(l->sides[1].fd);
    }
    link_end(l);
}

enum moved { MOVED, NOTHING, ENDED, BROKEN };

bool relay_listens(int fd)
{
    struct pollfd one = {.fd = fd};

    return poll(&one, 1, 0) == 0;
}

/* From that side to the other. A pipe that holds something is emptied first: so "try again" always
 * means the socket. */
static enum moved move(struct link *l, int side)
{
    struct way *way = &l->ways[side];
    int from = l->sides[side].fd;
    int to = l->sides[1 - side].fd;

    if (way->held == 0 && !way->ended) {
        ssize_t got =
            splice(from, NULL, way->pipe[1], NULL, CHUNK, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
        if (got < 0) {
            return errno == EAGAIN ? NOTHING : BROKEN;
        }
        way->held = (size_t)got;
        way->ended = got == 0;
    }
    if (way->ended && !l->ways[1 - side].shut && !relay_listens(from)) {
        return BROKEN;
    }
    if (way->held > 0) {
        ssize_t put =
            splice(way->pipe[0], NULL, to, NULL, way->held, SPLICE_F_MOVE | SPLICE_F_NONBLOCK);
        if (put <= 0) {
            return put < 0 && errno == EAGAIN ? NOTHING : ENDED; /* it takes no more */
        }
        way->held -= (size_t)put;
        return MOVED;
    }
    if (!way->shut) {
        way->shut = true;
        (void)shutdown(to, SHUT_WR);
    }
    return NOTHING;
}

static void pump(struct link *l)
{
    enum moved moved[2] = {MOVED, MOVED};

    for (int turn = 0; turn < TURNS_MAX && (moved[0] == MOVED || moved[1] == MOVED); turn++) {
        for (int i = 0; i < 2; i++) {
            moved[i] = move(l, i);
        }
        if (moved[0] == BROKEN || moved[1] == BROKEN) {
            link_break(l);
            return;
        }
        if (moved[0] == ENDED || moved[1] == ENDED) {
            link_end(l);
            return;
        }
    }
    if (l->ways[0].shut && l->ways[1].shut) {
        link_end(l);
    } else if (moved[0] == MOVED || moved[1] == MOVED) {
        /* edges are told once, so it asks to be told again */
        loop_change(l->relay->loop, &l->sides[0], EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET);
    }
}

static void on_caller(struct loop_watch *watch, uint32_t events)
{
    struct link *l = FLY_CONTAINER(watch, struct link, sides[0]);

    (void)events;
    if (l->sides[1].fd < 0) { /* it left before the VM answered */
        link_end(l);
        return;
    }
    pump(l);
}

static void on_vm(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    pump(FLY_CONTAINER(watch, struct link, sides[1]));
}

void relay_prepare(int fd)
{
    /* a program that has gone refuses the first probe; a host that sleeps may do so for two hours
     */
    int idle_s = 60;
    int probes = 120;
    int on = 1;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &idle_s, sizeof idle_s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

static void on_dialled(struct dial *dial, int fd, int error)
{
    struct link *l = FLY_CONTAINER(dial, struct link, dial);
    uint32_t events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;

    if (error != 0) {
        link_break(l);
        return;
    }
    relay_prepare(fd);
    if (!loop_watch(l->relay->loop, &l->sides[1], fd, events) ||
        pipe2(l->ways[0].pipe, O_CLOEXEC | O_NONBLOCK) != 0 ||
        pipe2(l->ways[1].pipe, O_CLOEXEC | O_NONBLOCK) != 0) {
        link_end(l);
        return;
    }
    loop_change(l->relay->loop, &l->sides[0], events);
}

static void on_connection(struct loop_watch *watch, uint32_t events)
{
    struct relay *relay = FLY_CONTAINER(watch, struct relay, listener);
    int fd = accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    (void)events;
    if (fd < 0) {
        return;
    }
    struct link *l = calloc(1, sizeof *l);
    if (l == NULL) {
        (void)close(fd);
        return;
    }
    l->relay = relay;
    l->dial.done = on_dialled;
    l->sides[1] = (struct loop_watch){.fd = -1, .ready = on_vm};
    l->sides[0].ready = on_caller;
    l->ways[0].pipe[0] = -1;
    l->ways[1].pipe[0] = -1;
    fly_list_append(&relay->links, &l->link);
    if (++relay->count == relay->max) {
        loop_change(relay->loop, &relay->listener, 0);
    }
    relay_prepare(fd);
    if (!loop_watch(relay->loop, &l->sides[0], fd, 0)) {
        link_end(l);
        return;
    }
    relay->dial(relay, &l->dial, fd);
}

void relay_init(struct relay *relay, uint32_t files)
{
    uint32_t max = files > RELAY_SPARE ? (files - RELAY_SPARE) / RELAY_FDS : 1;

    relay->max = max < RELAY_MAX ? max : RELAY_MAX;
    relay->count = 0;
    relay->listener = (struct loop_watch){.fd = -1, .ready = on_connection};
    fly_list_init(&relay->links);
}

bool relay_serve(struct relay *relay, int fd)
{
    return loop_watch(relay->loop, &relay->listener, fd, relay->count < relay->max ? EPOLLIN : 0);
}

void relay_shut(struct relay *relay)
{
    loop_close(relay->loop, &relay->listener);
}

static socklen_t parse_address(const char *text, uint16_t port, struct sockaddr_storage *out)
{
    struct sockaddr_in *v4 = (struct sockaddr_in *)out;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)out;

    if (inet_pton(AF_INET, text, &v4->sin_addr) == 1) {
        v4->sin_family = AF_INET;
        v4->sin_port = htons(port);
        return sizeof *v4;
    }
    FLY_CHECK(inet_pton(AF_INET6, text, &v6->sin6_addr) == 1);
    v6->sin6_family = AF_INET6;
    v6->sin6_port = htons(port);
    return sizeof *v6;
}

enum fly_status relay_listen(struct relay *relay, const char *address, uint16_t port,
                             struct fly_error *error)
{
    struct sockaddr_storage at = {.ss_family = AF_UNSPEC};
    socklen_t size = parse_address(address, port, &at);
    int on = 1;

    if (relay->listener.fd >= 0) {
        return FLY_OK;
    }
    int fd = socket(at.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        bind(fd, (struct sockaddr *)&at, size) == 0 && listen(fd, SOMAXCONN) == 0) {
        return relay_serve(relay, fd) ? FLY_OK : fly_error_set(error, FLY_UNAVAILABLE, "no memory");
    }
    enum fly_status status = fly_error_set(
        error, FLY_UNAVAILABLE, "cannot listen on %s port %u: %s", address, port, strerror(errno));
    if (fd >= 0) {
        (void)close(fd);
    }
    return status;
}

void relay_close(struct relay *relay)
{
    relay_shut(relay);
    for (struct fly_list *at = relay->links.next, *next; at != &relay->links; at = next) {
        next = at->next;
        link_end(FLY_CONTAINER(at, struct link, link));
    }
}
