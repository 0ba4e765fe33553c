#include "node/platform/runtime/keeper/net/relay.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/net/lan_clients.h"
#include "node/platform/runtime/keeper/net/port_guard.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"

enum {
    CHUNK = 65536,  /* what a pipe holds */
    SMALL = 16384,  /* up to this size, a copy is cheaper than the pipe */
    TURNS_MAX = 16, /* chunks that one connection moves before others get their turn */
    /* With so many dials in progress, a burst waits in the listener's backlog: until one of them
       ends, or for PAUSE_MS. */
    DIALS_MAX = 32,
    PAUSE_MS = 250,
    LOG_EVERY_MS = 10000,
    FINISH_MS = 2000,
    FINISH_BUFFER = 64 << 20, /* more than the socket buffers of a connection hold */
};

#define EVENTS (EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLPRI | EPOLLET)

/* One direction. A chunk stays in this process only when the receiver is too slow for it. */
struct way {
    uint8_t *rest; /* of that chunk, or NULL */
    size_t size;
    size_t sent;
    bool drained; /* the sender has nothing until its next event */
    bool marked;  /* an end or urgent data is queued, before which a read stops early */
    bool bulk;    /* the last chunk was large */
    bool ended;   /* nothing more comes */
    bool shut;    /* and the other side knows */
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
        free(l->ways[i].rest);
    }
    fly_list_drop(&l->link);
    free(l);
    relay->count--;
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

enum moved { MOVED, NOTHING, BROKEN };

static enum moved send_rest(struct way *way, int to)
{
    const ssize_t put =
        send(to, way->rest + way->sent, way->size - way->sent, MSG_DONTWAIT | MSG_NOSIGNAL);

    if (put < 0 && errno == EAGAIN) {
        return NOTHING;
    }
    way->sent += put > 0 ? (size_t)put : 0;
    if (put < 0 || way->sent == way->size) {
        /* A receiver that has gone ends only this direction: its last bytes still go the other way.
         */
        free(way->rest);
        way->rest = NULL;
        way->sent = 0;
        way->ended = way->shut = put < 0;
    }
    return MOVED;
}

static void make_rest(struct way *way, size_t size)
{
    way->size = size;
    way->rest = malloc(size);
    FLY_CHECK(way->rest != NULL);
}

/* These two move one chunk, and return what recv() would. This one leaves the shared pipe empty, so
 * that no other connection can get the bytes. */
static ssize_t splice_chunk(const struct relay *relay, struct way *way, int from, int to)
{
    const ssize_t got = splice(from, NULL, relay->pipe[1], NULL, CHUNK, SPLICE_F_NONBLOCK);
    const ssize_t put =
        got > 0 ? splice(relay->pipe[0], NULL, to, NULL, (size_t)got, SPLICE_F_NONBLOCK) : got;

    if (put < got) {
        make_rest(way, (size_t)(got - (put > 0 ? put : 0)));
        FLY_CHECK(read(relay->pipe[0], way->rest, way->size) == (ssize_t)way->size);
    }
    return got;
}

static ssize_t copy_chunk(struct way *way, int from, int to)
{
    uint8_t chunk[SMALL];
    const ssize_t got = recv(from, chunk, sizeof chunk, MSG_DONTWAIT);
    const ssize_t put = got > 0 ? send(to, chunk, (size_t)got, MSG_DONTWAIT | MSG_NOSIGNAL) : got;

    if (put < got) {
        make_rest(way, (size_t)(got - (put > 0 ? put : 0)));
        memcpy(way->rest, chunk + got - way->size, way->size);
    }
    /* A short read has emptied the socket, which saves a second call for each message. */
    way->drained = got > 0 && got < SMALL && !way->marked;
    return got;
}

/* From that side to the other. */
static enum moved move(struct link *l, int side)
{
    struct way *way = &l->ways[side];
    int from = l->sides[side].fd;
    int to = l->sides[1 - side].fd;

    if (way->rest != NULL) {
        return send_rest(way, to);
    }
    if (!way->ended) {
        if (way->drained) {
            return NOTHING;
        }
        const ssize_t got =
            way->bulk ? splice_chunk(l->relay, way, from, to) : copy_chunk(way, from, to);
        way->bulk = got >= SMALL;
        if (got != 0) {
            way->drained = way->drained || got < 0;
            return got > 0 ? MOVED : errno == EAGAIN ? NOTHING : BROKEN;
        }
        way->ended = true;
    }
    if (!l->ways[1 - side].shut && !socket_peer_listens(from)) {
        return BROKEN;
    }
    if (!way->shut) {
        way->shut = true;
        (void)shutdown(to, SHUT_WR);
    }
    return NOTHING;
}

static void pump(struct link *l, int side, uint32_t events)
{
    enum moved moved[2] = {MOVED, MOVED};
    struct way *way = &l->ways[side];

    way->drained = way->drained && events == EPOLLOUT;
    way->marked = way->marked || (events & ~(uint32_t)(EPOLLIN | EPOLLOUT)) != 0;
    for (int turn = 0; turn < TURNS_MAX && (moved[0] == MOVED || moved[1] == MOVED); turn++) {
        for (int i = 0; i < 2; i++) {
            moved[i] = move(l, i);
        }
        if (moved[0] == BROKEN || moved[1] == BROKEN) {
            link_break(l);
            return;
        }
    }
    if (l->ways[0].shut && l->ways[1].shut) {
        link_end(l);
    } else if (moved[0] == MOVED || moved[1] == MOVED) {
        /* edges are told once, so it asks to be told again */
        loop_change(l->relay->loop, &l->sides[0], EVENTS);
    }
}

static void on_caller(struct loop_watch *watch, uint32_t events)
{
    struct link *l = FLY_CONTAINER(watch, struct link, sides[0]);

    if (l->sides[1].fd < 0) { /* it left before the VM answered */
        link_end(l);
        return;
    }
    pump(l, 0, events);
}

static void on_vm(struct loop_watch *watch, uint32_t events)
{
    pump(FLY_CONTAINER(watch, struct link, sides[1]), 1, events);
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

static void set_dialling(struct relay *relay, uint32_t count)
{
    const bool was_paused = relay->dialling >= DIALS_MAX;
    const bool paused = count >= DIALS_MAX;

    relay->dialling = count;
    if (paused) {
        loop_set(relay->loop, &relay->resume, PAUSE_MS);
    } else {
        loop_unset(&relay->resume);
    }
    if (paused != was_paused && relay->listener.fd >= 0) {
        loop_change(relay->loop, &relay->listener, paused ? 0 : EPOLLIN);
    }
}

static void on_resume(struct loop_timer *timer)
{
    set_dialling(FLY_CONTAINER(timer, struct relay, resume), 0);
}

/* `fd` leads on. */
static void link_join(struct link *l, int fd)
{
    relay_prepare(fd);
    if (!loop_watch(l->relay->loop, &l->sides[1], fd, EVENTS)) {
        link_end(l);
        return;
    }
    loop_change(l->relay->loop, &l->sides[0], EVENTS);
}

static void on_dialled(struct dial *dial, int fd, int error)
{
    struct link *l = FLY_CONTAINER(dial, struct link, dial);

    if (l->relay->dialling > 0) {
        set_dialling(l->relay, l->relay->dialling - 1);
    }
    if (error != 0) {
        link_break(l);
    } else {
        link_join(l, fd);
    }
}

/* Takes the caller's socket over. NULL: no memory. */
static struct link *link_create(struct relay *relay, int fd)
{
    struct link *l = calloc(1, sizeof *l);

    if (l == NULL) {
        (void)close(fd);
        return NULL;
    }
    l->relay = relay;
    l->dial.done = on_dialled;
    l->sides[1] = (struct loop_watch){.fd = -1, .ready = on_vm};
    l->sides[0].ready = on_caller;
    fly_list_append(&relay->links, &l->link);
    relay->count++;
    relay_prepare(fd);
    if (!loop_watch(relay->loop, &l->sides[0], fd, 0)) {
        link_end(l);
        return NULL;
    }
    return l;
}

static bool open_pipe(struct relay *relay)
{
    return relay->pipe[0] >= 0 || pipe2(relay->pipe, O_CLOEXEC | O_NONBLOCK) == 0;
}

void relay_join(struct relay *relay, int caller, int callee)
{
    struct link *l = link_create(relay, caller);

    if (l != NULL && open_pipe(relay)) {
        link_join(l, callee);
        return;
    }
    (void)close(callee);
    if (l != NULL) {
        link_break(l);
    }
}

static void refuse(struct relay *relay, int fd)
{
    const int64_t now_ms = fly_clock_boot_ms();
    char text[240];

    relay_spoil(fd);
    (void)close(fd);
    relay->refused++;
    if (now_ms < relay->quiet_until_ms) {
        return;
    }
    relay->quiet_until_ms = now_ms + LOG_EVERY_MS;
    (void)snprintf(text, sizeof text,
                   "connection refused: the limit of %u open %s connections is reached (%llu "
                   "refused so far)%s",
                   relay->count, relay->outgoing ? "link" : "incoming",
                   (unsigned long long)relay->refused,
                   relay->count < RELAY_MAX
                       ? "; raise the host's hard limit of open files (LimitNOFILE, ulimit -Hn)"
                       : "");
    output_say(relay->output, text);
}

static void on_connection(struct loop_watch *watch, uint32_t events)
{
    struct relay *relay = FLY_CONTAINER(watch, struct relay, listener);
    int fd = accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    (void)events;
    if (fd < 0) {
        if (errno == EMFILE || errno == ENFILE) {
            set_dialling(relay, DIALS_MAX);
        }
        return;
    }
    if (relay->app != NULL && (!lan_limit_admits("../" LAN_LIMIT_FILE, relay->app, fd) ||
                               !port_guard_admits("../" PORT_GUARD_FILE, relay->app, fd))) {
        relay_spoil(fd);
        (void)close(fd);
        return;
    }
    if (relay->count >= relay->max || !descriptors_spare(fd)) {
        refuse(relay, fd);
        return;
    }
    struct link *l = link_create(relay, fd);
    if (l != NULL) {
        set_dialling(relay, relay->dialling + 1);
        relay->dial(relay, &l->dial, fd);
    }
}

void relay_init(struct relay *relay, uint32_t files)
{
    uint32_t max = files > RELAY_SPARE ? (files - RELAY_SPARE) / RELAY_FDS : 1;

    relay->max = max < RELAY_MAX ? max : RELAY_MAX;
    relay->count = 0;
    relay->pipe[0] = -1;
    relay->resume.due = on_resume;
    relay->listener = (struct loop_watch){.fd = -1, .ready = on_connection};
    fly_list_init(&relay->links);
}

bool relay_serve(struct relay *relay, int fd)
{
    if (!open_pipe(relay)) {
        (void)close(fd);
        return false;
    }
    return loop_watch(relay->loop, &relay->listener, fd, EPOLLIN);
}

void relay_shut(struct relay *relay)
{
    loop_close(relay->loop, &relay->listener);
    set_dialling(relay, 0);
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
        return relay_serve(relay, fd) ? FLY_OK
                                      : fly_error_set(error, FLY_UNAVAILABLE, "out of memory");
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
    if (relay->pipe[0] >= 0) {
        (void)close(relay->pipe[0]);
        (void)close(relay->pipe[1]);
        relay->pipe[0] = -1;
    }
}

/* Moves all that is left from that side into the send buffer of the other. False: bytes are lost.
 */
static bool flush(struct link *l, int side, int64_t until_ms)
{
    struct way *way = &l->ways[side];
    const int to = l->sides[1 - side].fd;
    const int room = FINISH_BUFFER;
    struct pollfd from = {.fd = l->sides[side].fd, .events = POLLIN};

    (void)setsockopt(to, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room);
    (void)setsockopt(to, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &room, sizeof room);
    way->marked = true;
    while (!way->ended) {
        way->drained = false;
        const enum moved moved = move(l, side);
        const int64_t left_ms = until_ms - fly_clock_boot_ms();
        if (moved != MOVED && !way->ended &&
            (moved == BROKEN || way->rest != NULL || left_ms <= 0 ||
             poll(&from, 1, (int)left_ms) <= 0)) {
            return false;
        }
    }
    return true;
}

void relay_finish(struct relay *relay)
{
    const int64_t until_ms = fly_clock_boot_ms() + FINISH_MS;

    for (struct fly_list *at = relay->links.next, *next; at != &relay->links; at = next) {
        struct link *l = FLY_CONTAINER(at, struct link, link);
        next = at->next;
        if (l->sides[1].fd < 0 || !flush(l, relay->outgoing ? 0 : 1, until_ms)) {
            link_break(l);
        }
    }
    relay_close(relay);
}
