#include "node/platform/net/private/forwarder.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/net/private/connection.h"
#include "node/platform/net/private/flows.h"
#include "proto/base/check.h"
#include "proto/base/private_subnet.h"

enum {
    BATCH_BYTES = 1 << 18,
    BATCH_MAX = 64,
    HANDSHAKE_MS = 5000,
    ARRIVALS_MAX = 64, /* beyond this, a new socket displaces the oldest that has proved nothing */
    ADDRESSES = 1 << (32 - PRIVATE_SUBNET_BITS),
};

struct link {
    struct forwarder *forwarder;
    struct host *host; /* of an arrival, the host that it claims to be; NULL: none yet */
    struct connection *connection;
    struct loop_watch socket;
    uint32_t events;
    struct loop_timer handshake;
    struct fly_list arrival; /* in forwarder.arrivals while `arrives` */
    bool arrives;
};

struct host {
    struct host *next;
    struct forwarder *forwarder;
    uint32_t slice;
    bool has_node;
    struct node_id node;
    bool expected; /* with `key` */
    uint8_t key[CARRIER_KEY_SIZE];
    bool lost;
    struct link *link; /* NULL: none */
    int error;
    struct queue queue;
};

struct owner {
    uint32_t slice : 31; /* 0: unknown */
    uint32_t lingers : 1;
};

struct forwarder {
    struct loop *loop;
    void (*changed)(void *user);
    void *user;
    struct loop_watch device;
    struct host *hosts;
    struct fly_list arrivals; /* the oldest is first */
    size_t arrival_count;
    uint8_t frame[PACKET_FRAME_MAX];
    struct owner owners[ADDRESSES];
    struct flows flows;
};

static struct host *find(const struct forwarder *f, uint32_t slice)
{
    struct host *host = f->hosts;

    while (host != NULL && host->slice != slice) {
        host = host->next;
    }
    return host;
}

static struct host *find_or_add(struct forwarder *f, uint32_t slice)
{
    struct host *host = find(f, slice);

    if (host == NULL) {
        host = malloc(sizeof *host);
        FLY_CHECK(host != NULL);
        *host = (struct host){.next = f->hosts, .forwarder = f, .slice = slice};
        f->hosts = host;
    }
    return host;
}

/* --- links --- */

static void end_arrival(struct link *link)
{
    fly_list_drop(&link->arrival);
    link->forwarder->arrival_count--;
    link->arrives = false;
}

/* The next connection must not begin in the middle of a packet. */
static void close_link(struct link *link, int error)
{
    struct forwarder *f = link->forwarder;

    if (link->arrives) {
        end_arrival(link);
    } else {
        if (connection_is_open(link->connection)) {
            queue_fini(&link->host->queue);
        }
        link->host->link = NULL;
        link->host->error = error;
        f->changed(f->user);
    }
    loop_unset(&link->handshake);
    loop_close(f->loop, &link->socket);
    connection_destroy(link->connection);
    free(link);
}

static void await_socket(struct link *link)
{
    const uint32_t events =
        connection_waits_to_write(link->connection) ? EPOLLIN | EPOLLOUT : EPOLLIN;

    if (events != link->events) {
        link->events = events;
        loop_change(link->forwarder->loop, &link->socket, events);
    }
}

static void forget_key(struct host *host)
{
    struct fly_list *all = &host->forwarder->arrivals;

    for (struct fly_list *at = all->next, *next = NULL; at != all; at = next) {
        struct link *link = FLY_CONTAINER(at, struct link, arrival);
        next = at->next;
        if (link->host == host) {
            close_link(link, 0);
        }
    }
    explicit_bzero(host->key, sizeof host->key);
    host->expected = false;
}

static void cut(struct host *host)
{
    forget_key(host);
    if (host->link != NULL) {
        close_link(host->link, 0);
    }
}

static void assign(struct host *host, struct link *link)
{
    cut(host);
    host->link = link;
    link->host = host;
}

/* --- to other hosts --- */

static void enqueue(void *user, struct fly_bytes frame)
{
    queue_add(&((struct host *)user)->queue, frame);
}

static void flush(struct host *host)
{
    struct link *link = host->link;

    if (link == NULL || !connection_is_open(link->connection)) {
        return;
    }
    const int error = connection_send(link->connection, &host->queue);
    if (error != 0) {
        close_link(link, error);
    } else {
        await_socket(link);
    }
}

static void route(struct forwarder *f, struct fly_bytes frame)
{
    struct packet_head head;

    if (!packet_decode(frame, &head) || !private_contains(head.to)) {
        return;
    }
    struct host *host = find(f, f->owners[head.to % ADDRESSES].slice);
    if (host != NULL && !host->lost) {
        flows_note(&f->flows, host->slice, &head, true);
        enqueue(host, frame);
    }
}

static void read_device(struct forwarder *f)
{
    size_t total = 0;

    for (int i = 0; i < BATCH_MAX && total < BATCH_BYTES && f->device.fd >= 0; i++) {
        const ssize_t size = read(f->device.fd, f->frame, sizeof f->frame);
        if (size < 0 && errno == EBADFD) { /* somebody has deleted the device */
            loop_close(f->loop, &f->device);
        }
        if (size <= 0) {
            break;
        }
        total += (size_t)size;
        route(f, (struct fly_bytes){f->frame, (size_t)size});
    }
    for (struct host *host = f->hosts; host != NULL; host = host->next) {
        if (host->link != NULL && !connection_waits_to_write(host->link->connection)) {
            flush(host);
        }
    }
}

static void on_device(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    read_device(FLY_CONTAINER(watch, struct forwarder, device));
}

/* --- from other hosts --- */

static void write_device(void *user, struct fly_bytes frame)
{
    const struct forwarder *f = user;
    const ssize_t put = f->device.fd >= 0 ? write(f->device.fd, frame.data, frame.size) : 0;

    (void)put; /* IP may lose packets */
}

/* A host speaks only for its own replicas, some of which this node may not know yet. */
static void deliver(void *user, struct fly_bytes frame)
{
    const struct host *host = user;
    struct forwarder *f = host->forwarder;
    struct packet_head head;

    if (!packet_decode(frame, &head) || !private_contains(head.from) ||
        !private_contains(head.to)) {
        return;
    }
    const struct owner from = f->owners[head.from % ADDRESSES];
    if (from.slice == 0 || from.lingers || from.slice == host->slice) {
        flows_note(&f->flows, host->slice, &head, false);
        write_device(f, frame);
    }
}

static int shake_hands(struct link *link)
{
    const int error = connection_handshake(link->connection);

    if (error == 0 && connection_is_open(link->connection)) {
        if (link->arrives) {
            end_arrival(link);
            assign(link->host, link);
        }
        loop_unset(&link->handshake);
        link->host->error = 0;
        link->forwarder->changed(link->forwarder->user);
    }
    return error;
}

static void on_socket(struct loop_watch *watch, uint32_t events)
{
    struct link *link = FLY_CONTAINER(watch, struct link, socket);
    struct forwarder *f = link->forwarder;
    int error = connection_is_open(link->connection) ? 0 : shake_hands(link);
    const bool open = connection_is_open(link->connection);

    (void)events;
    if (error == 0 && open) {
        error = connection_receive(link->connection, deliver, link->host);
    }
    if (error != 0) {
        close_link(link, error);
    } else if (!open) {
        await_socket(link);
    } else {
        if (connection_waits_to_write(link->connection)) {
            flush(link->host);
        }
        read_device(f); /* the kernel has often answered already */
    }
}

/* --- orders --- */

static void on_handshake_late(struct loop_timer *timer)
{
    close_link(FLY_CONTAINER(timer, struct link, handshake), ETIMEDOUT);
}

/* Takes `fd` over. The caller adds the connection. NULL: errno. */
static struct link *open_link(struct forwarder *f, int fd)
{
    struct link *link = malloc(sizeof *link);

    FLY_CHECK(link != NULL);
    *link = (struct link){.forwarder = f,
                          .socket.ready = on_socket,
                          .events = EPOLLIN | EPOLLOUT,
                          .handshake.due = on_handshake_late};
    if (!loop_watch(f->loop, &link->socket, fd, link->events)) {
        free(link);
        return NULL;
    }
    return link;
}

static bool find_key(void *user, uint32_t slice, uint8_t key[static CARRIER_KEY_SIZE])
{
    struct link *link = user;
    struct host *host = find(link->forwarder, slice);

    if (host == NULL || !host->expected) {
        return false;
    }
    link->host = host;
    memcpy(key, host->key, CARRIER_KEY_SIZE);
    return true;
}

static void take_arrival(struct forwarder *f, int fd)
{
    struct link *link = open_link(f, fd);

    if (link == NULL) {
        return;
    }
    if (f->arrival_count == ARRIVALS_MAX) {
        close_link(FLY_CONTAINER(f->arrivals.next, struct link, arrival), 0);
    }
    link->connection = connection_accept(fd, find_key, link);
    link->arrives = true;
    fly_list_append(&f->arrivals, &link->arrival);
    f->arrival_count++;
    loop_set(f->loop, &link->handshake, HANDSHAKE_MS);
}

static void dial(struct host *host, const struct carrier_order *order)
{
    const int fd = psk_channel_open_socket(&order->address, order->port);
    struct link *link = fd >= 0 ? open_link(host->forwarder, fd) : NULL;

    if (link == NULL) {
        host->error = errno;
        return;
    }
    link->connection = connection_dial(fd, order->own_slice, order->key);
    assign(host, link);
    loop_set(host->forwarder->loop, &link->handshake, HANDSHAKE_MS);
}

static void take_routes(struct forwarder *f, const struct carrier_order *order, int fd)
{
    struct carrier_route routes[1024];
    ssize_t size = 0;

    if (order->kind == CARRIER_ALL_ROUTES) {
        memset(f->owners, 0, sizeof f->owners);
    }
    for (off_t at = 0; (size = pread(fd, routes, sizeof routes, at)) > 0; at += size) {
        for (size_t i = 0; i < (size_t)size / sizeof routes[0]; i++) {
            f->owners[routes[i].address % ADDRESSES] =
                (struct owner){routes[i].slice & INT32_MAX, routes[i].lingers};
            if (routes[i].slice != 0 && routes[i].slice != order->own_slice) {
                (void)find_or_add(f, routes[i].slice);
            }
        }
    }
    (void)close(fd);
}

static void obey_about_host(struct host *host, const struct carrier_order *order)
{
    struct forwarder *f = host->forwarder;

    if (order->kind == CARRIER_BACK) {
        host->lost = false;
        flows_probe(&f->flows, host->slice, enqueue, host);
        flush(host);
        return;
    }
    /* Only its successor, once proved, replaces a connection of the same node. */
    if (order->kind == CARRIER_EXPECT && node_id_equal(&host->node, &order->node)) {
        forget_key(host);
    } else {
        cut(host);
    }
    host->has_node = order->kind == CARRIER_EXPECT || order->kind == CARRIER_DIAL;
    host->node = order->node;
    if (order->kind == CARRIER_EXPECT) {
        memcpy(host->key, order->key, sizeof host->key);
        host->expected = true;
    } else if (order->kind == CARRIER_DIAL) {
        dial(host, order);
    } else if (order->kind == CARRIER_LOST) {
        host->lost = true;
        queue_fini(&host->queue);
        flows_reset(&f->flows, host->slice, write_device, f);
    }
}

void forwarder_obey(struct forwarder *f, const struct carrier_order *order, int fd)
{
    switch (order->kind) {
    case CARRIER_PING:
        break;
    case CARRIER_DEVICE:
        loop_close(f->loop, &f->device);
        (void)loop_watch(f->loop, &f->device, fd, EPOLLIN);
        break;
    case CARRIER_ALL_ROUTES:
    case CARRIER_SOME_ROUTES:
        take_routes(f, order, fd);
        break;
    case CARRIER_SOCKET_CAME:
        take_arrival(f, fd);
        break;
    case CARRIER_EXPECT:
    case CARRIER_DIAL:
    case CARRIER_CUT:
    case CARRIER_LOST:
    case CARRIER_BACK:
        obey_about_host(find_or_add(f, order->slice), order);
        break;
    }
}

static enum carrier_link link_state(const struct link *link)
{
    if (link == NULL) {
        return CARRIER_UNLINKED;
    }
    return connection_is_open(link->connection) ? CARRIER_LINKED : CARRIER_DIALLING;
}

void forwarder_report(const struct forwarder *f, struct carrier_report *out)
{
    out->count = 0;
    for (const struct host *host = f->hosts; host != NULL; host = host->next) {
        if (host->has_node && out->count < CARRIER_HOSTS_MAX) {
            out->hosts[out->count++] = (struct carrier_host_report){
                host->slice, host->node, link_state(host->link), host->error};
        }
    }
}

int forwarder_device(const struct forwarder *f)
{
    return f->device.fd;
}

struct forwarder *forwarder_create(struct loop *loop, void (*changed)(void *user), void *user)
{
    struct forwarder *f = calloc(1, sizeof *f);

    FLY_CHECK(f != NULL);
    f->loop = loop;
    f->changed = changed;
    f->user = user;
    f->device = (struct loop_watch){.fd = -1, .ready = on_device};
    fly_list_init(&f->arrivals);
    return f;
}

void forwarder_destroy(struct forwarder *f)
{
    while (!fly_list_empty(&f->arrivals)) {
        close_link(FLY_CONTAINER(f->arrivals.next, struct link, arrival), 0);
    }
    for (struct host *host = f->hosts, *next = NULL; host != NULL; host = next) {
        next = host->next;
        cut(host);
        queue_fini(&host->queue);
        free(host);
    }
    loop_close(f->loop, &f->device);
    free(f);
}
