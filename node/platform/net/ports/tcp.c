/* tcp - accepts the clients of a TCP port, and hands each to a replica. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/platform/net/ports/listener.h"
#include "node/platform/net/proxy/haproxy_parts.h"
#include "node/platform/net/tunnel/tunnel.h"
#include "node/platform/runtime/keeper/net/lan_clients.h"
#include "node/platform/runtime/keeper/net/relay.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/model/ports/audience.h"

enum { ACCEPTS_MAX = 64 /* in one turn of the loop */, TRIES_MAX = 3, PAUSE_MS = 100 };

/* A connection that does not lead to a replica yet. It may outlive its listener. */
struct client {
    struct service service;
    uint32_t turn;
    union ip_address address; /* as the program will see it */
    uint64_t tried[TRIES_MAX];
    size_t tried_count;
    /* A request of the proxy waits for a node that restarts. */
    struct sockets *sockets; /* NULL: it is another client */
    int64_t until_ms;
    bool refused; /* by a replica, so that waiting would not help */
    int fd;       /* these two: while it waits */
    struct client *next;
};

static void refuse(int fd)
{
    relay_spoil(fd);
    (void)close(fd);
}

static bool begin_waiting(struct client *client, int fd)
{
    struct sockets *s = client->sockets;
    const int64_t due_ms = fly_clock_boot_ms() + PAUSE_MS;

    if (s == NULL || s->stopped || client->refused || due_ms > client->until_ms) {
        return false;
    }
    client->fd = fd;
    client->next = s->waiting;
    s->waiting = client;
    s->retry_ms = due_ms < s->retry_ms ? due_ms : s->retry_ms;
    return true;
}

/* Also makes the first attempt. `fd` -1: the connection stands. */
static void try_replica(void *user, uint64_t context, int fd, const struct fly_error *error)
{
    struct client *client = user;
    struct route route = {0};

    (void)context;
    client->refused =
        client->refused || (fd >= 0 && error != NULL && error->status != FLY_UNAVAILABLE);
    if (fd >= 0 && client->tried_count < TRIES_MAX &&
        route_in_turn(&client->service, client->turn, &client->address, client->tried,
                      client->tried_count, &route)) {
        const struct tunnel_entry entry = {.vm = route.vm,
                                           .subject = client->service.owner,
                                           .port = route.port,
                                           .client = client->address,
                                           .done = try_replica,
                                           .user = client};
        client->tried[client->tried_count++] = route.vm;
        tunnels_carry(client->service.config->tunnels, &entry, fd);
        return;
    }
    if (fd >= 0 && begin_waiting(client, fd)) {
        return;
    }
    if (fd >= 0) {
        refuse(fd);
    }
    free(client);
}

void tcp_hand_over(const struct service *service, uint32_t turn, union ip_address address, int fd)
{
    struct client *client = malloc(sizeof *client);

    FLY_CHECK(client != NULL);
    *client = (struct client){.service = *service, .turn = turn, .address = address};
    try_replica(client, 0, fd, NULL);
}

void tcp_resume(struct sockets *s)
{
    struct client *next = s->waiting;

    s->waiting = NULL;
    while (next != NULL) {
        struct client *client = next;
        next = client->next;
        client->tried_count = s->stopped ? TRIES_MAX : 0;
        try_replica(client, 0, client->fd, NULL);
    }
}

/* Browsers send the cookies of a dashboard on 127.0.0.1 or ::1 to every port of that address. */
static bool has_dashboard_address(int fd)
{
    union ip_address at = {.v6 = {.sin6_family = AF_UNSPEC}};
    socklen_t size = sizeof at;

    (void)getsockname(fd, &at.any, &size);
    if (at.any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&at.v6.sin6_addr)) {
        return at.v6.sin6_addr.s6_addr32[3] == htonl(INADDR_LOOPBACK);
    }
    return at.any.sa_family == AF_INET ? at.v4.sin_addr.s_addr == htonl(INADDR_LOOPBACK)
                                       : IN6_IS_ADDR_LOOPBACK(&at.v6.sin6_addr);
}

static bool stable_port_admits(const struct service *service, int fd)
{
    const struct app_source *apps = &service->config->apps;
    const Fly__V1__App *app = apps->find(*apps->front, service->owner, service->name);
    const struct entrance port = {.kind = ENTRANCE_STABLE_PORT,
                                  .lan_only = apps->lan_only(*apps->front),
                                  .is_public = app != NULL && app->public_ports,
                                  .guarded = apps->is_guarded(*apps->front, app)};
    const enum audience audience = audience_of(port);

    return !has_dashboard_address(fd) &&
           (audience == AUDIENCE_EVERYONE ||
            (audience == AUDIENCE_LAN && lan_has_client(fd, service->config->lan_networks)));
}

static void pause_accepting(struct listener *listener)
{
    const int64_t due_ms = fly_clock_boot_ms() + PAUSE_MS;

    listener->paused = true;
    end_wait(&listener->end, 0);
    end_wait(&listener->floating, 0);
    *listener->retry_ms = due_ms < *listener->retry_ms ? due_ms : *listener->retry_ms;
}

void tcp_accept(struct listener *listener, const struct end *end)
{
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        const int fd = accept4(end->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0) {
            if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS) {
                pause_accepting(listener);
            }
            return;
        }
        if (!descriptors_spare(fd) ||
            (listener->service.claim.stable && !stable_port_admits(&listener->service, fd))) {
            refuse(fd);
            continue;
        }
        struct client *client = malloc(sizeof *client);
        FLY_CHECK(client != NULL);
        *client = (struct client){.service = listener->service,
                                  .turn = listener->turn++,
                                  .address = source_of(fd),
                                  .sockets = listener->sockets,
                                  .until_ms = fly_clock_boot_ms() + HAPROXY_CONNECT_MS};
        try_replica(client, 0, fd, NULL);
    }
}
