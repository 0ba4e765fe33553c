#include "node/platform/runtime/keeper/private_net/dns_forward.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/descriptors.h"

enum {
    NEXT_SERVER_MS = 1000, /* a program's resolver waits about 5 s for all of them */
    LAST_SERVER_MS = 9000,
    PREFIX_SIZE = 2, /* of a message on a TCP connection */
    MESSAGE_MAX = 65535,
};

struct attempt {
    struct dns_forward *forward;
    union ip_address server;
    struct loop_watch watch;
    uint8_t *received; /* by TCP; NULL until the query is sent */
    size_t size;
};

struct dns_forward {
    struct loop *loop;
    const struct inside *inside; /* NULL: the queries leave from the host's network */
    struct fly_bytes query;
    bool tcp;
    dns_forward_done *done;
    void *user;
    struct loop_timer timer;
    int count;
    int started;
    int open;
    struct attempt attempts[];
};

static void fail(struct attempt *a)
{
    struct dns_forward *f = a->forward;

    loop_close(f->loop, &a->watch);
    if (--f->open == 0) {
        loop_set(f->loop, &f->timer, 0);
    }
}

/* False: it is no reply to this query. */
static bool take_reply(struct attempt *a, struct fly_bytes reply)
{
    struct dns_forward *f = a->forward;

    if (reply.size < DNS_HEADER_SIZE || memcmp(reply.data, f->query.data, 2) != 0) {
        return false;
    }
    const int code = reply.data[3] & 0x0f;
    const bool failed = code == DNS_SERVFAIL || code == DNS_NOTIMP || code == DNS_REFUSED;
    if (failed && (f->open > 1 || f->started < f->count)) {
        fail(a);
    } else {
        f->done(f->user, reply);
    }
    return true;
}

static void on_udp(struct loop_watch *watch, uint32_t events)
{
    struct attempt *a = FLY_CONTAINER(watch, struct attempt, watch);
    uint8_t reply[MESSAGE_MAX];
    const ssize_t size = recv(watch->fd, reply, sizeof reply, 0);

    (void)events;
    if (size >= 0) {
        (void)take_reply(a, (struct fly_bytes){reply, (size_t)size});
    } else if (errno != EAGAIN) {
        fail(a);
    }
}

static void send_tcp(struct attempt *a)
{
    const struct fly_bytes query = a->forward->query;
    const uint8_t prefix[PREFIX_SIZE] = {(uint8_t)(query.size >> 8), (uint8_t)query.size};

    if (send(a->watch.fd, prefix, sizeof prefix, MSG_NOSIGNAL | MSG_MORE) != PREFIX_SIZE ||
        send(a->watch.fd, query.data, query.size, MSG_NOSIGNAL) != (ssize_t)query.size) {
        fail(a);
        return;
    }
    a->received = malloc(PREFIX_SIZE + MESSAGE_MAX);
    FLY_CHECK(a->received != NULL);
    loop_change(a->forward->loop, &a->watch, EPOLLIN);
}

static void on_tcp(struct loop_watch *watch, uint32_t events)
{
    struct attempt *a = FLY_CONTAINER(watch, struct attempt, watch);

    (void)events;
    if (a->received == NULL) {
        send_tcp(a);
        return;
    }
    const ssize_t got =
        recv(watch->fd, a->received + a->size, PREFIX_SIZE + MESSAGE_MAX - a->size, 0);
    if (got <= 0) {
        if (got == 0 || errno != EAGAIN) {
            fail(a);
        }
        return;
    }
    a->size += (size_t)got;
    const size_t size = a->size >= PREFIX_SIZE ? (size_t)a->received[0] << 8 | a->received[1] : 0;
    if (a->size >= PREFIX_SIZE + size &&
        !take_reply(a, (struct fly_bytes){a->received + PREFIX_SIZE, size})) {
        fail(a);
    }
}

static void ask(struct attempt *a)
{
    struct dns_forward *f = a->forward;
    const int type = f->tcp ? SOCK_STREAM : SOCK_DGRAM;
    const int family = a->server.any.sa_family;
    const int fd = f->inside != NULL ? inside_socket(f->inside, family, type, 0)
                                     : socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    f->open++;
    if (fd < 0 || !loop_watch(f->loop, &a->watch, fd, f->tcp ? EPOLLOUT : EPOLLIN) ||
        !descriptors_spare(fd) ||
        (connect(fd, &a->server.any, sizeof a->server) != 0 && errno != EINPROGRESS) ||
        (!f->tcp && send(fd, f->query.data, f->query.size, 0) < 0)) {
        fail(a);
    }
}

static void on_time(struct loop_timer *timer)
{
    struct dns_forward *f = FLY_CONTAINER(timer, struct dns_forward, timer);

    if (f->started == f->count) {
        f->done(f->user, (struct fly_bytes){NULL, 0});
        return;
    }
    loop_set(f->loop, timer, f->started + 1 < f->count ? NEXT_SERVER_MS : LAST_SERVER_MS);
    ask(&f->attempts[f->started++]);
}

struct dns_forward *dns_forward_start_inside(struct loop *loop, const struct inside *inside,
                                             const struct host_resolver *given,
                                             struct fly_bytes query, bool tcp,
                                             dns_forward_done *done, void *user)
{
    struct dns_forward *f = malloc(sizeof *f + (size_t)given->server_count * sizeof f->attempts[0]);
    FLY_CHECK(f != NULL);
    *f = (struct dns_forward){.loop = loop,
                              .inside = inside,
                              .query = query,
                              .tcp = tcp,
                              .done = done,
                              .user = user,
                              .timer.due = on_time,
                              .count = given->server_count};
    for (int i = 0; i < f->count; i++) {
        f->attempts[i] = (struct attempt){.forward = f,
                                          .server = given->servers[i],
                                          .watch = {.fd = -1, .ready = tcp ? on_tcp : on_udp}};
    }
    loop_set(loop, &f->timer, 0);
    return f;
}

struct dns_forward *dns_forward_start(struct loop *loop, struct fly_bytes query, bool tcp,
                                      dns_forward_done *done, void *user)
{
    FILE *file = fopen(HOST_RESOLV_CONF, "re");
    struct host_resolver host;

    host_resolver_read(file, &host);
    if (file != NULL) {
        (void)fclose(file);
    }
    return dns_forward_start_inside(loop, NULL, &host, query, tcp, done, user);
}

void dns_forward_end(struct dns_forward *f)
{
    if (f == NULL) {
        return;
    }
    for (int i = 0; i < f->count; i++) {
        loop_close(f->loop, &f->attempts[i].watch);
        free(f->attempts[i].received);
    }
    loop_unset(&f->timer);
    free(f);
}
