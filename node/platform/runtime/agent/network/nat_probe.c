#include "node/platform/runtime/agent/network/nat_probe.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"

/* The ports are below those that the kernel chooses. */
enum { LATE_MS = 300, FIRST_PORT = 1024, PORTS = 30000 };

static struct sockaddr_in address_of(uint32_t address, uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(address)};
}

static bool bind_to(int fd, const char *device, struct sockaddr_in at)
{
    return fd >= 0 &&
           setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, device, (socklen_t)strlen(device)) == 0 &&
           bind(fd, (const struct sockaddr *)&at, sizeof at) == 0;
}

static bool send_token(const struct nat_probe *probe, int fd, struct sockaddr_in to)
{
    return sendto(fd, &probe->token, sizeof probe->token, 0, (const struct sockaddr *)&to,
                  sizeof to) > 0;
}

static bool await(struct nat_probe *probe, enum nat_leg leg)
{
    const int fd = probe->sockets[leg];

    loop_close(probe->loop, &probe->watch);
    probe->leg = leg;
    probe->sockets[leg] = -1;
    loop_set(probe->loop, &probe->late, LATE_MS);
    return loop_watch(probe->loop, &probe->watch, fd, EPOLLIN);
}

static void finish(struct nat_probe *probe, enum nat_leg reached)
{
    nat_probe_stop(probe);
    probe->done(probe, reached);
}

/* False: the datagram has not arrived. */
static bool advance(struct nat_probe *probe)
{
    struct sockaddr_in peer = {.sin_port = 0};
    socklen_t size = sizeof peer;
    uint64_t token = 0;
    const enum nat_leg next = probe->leg + 1;

    if (recvfrom(probe->watch.fd, &token, sizeof token, 0, (struct sockaddr *)&peer, &size) < 0 ||
        token != probe->token) {
        return false;
    }
    if (probe->leg == NAT_LEG_FORWARD) {
        probe->host = peer.sin_addr;
    } else if (probe->leg == NAT_LEG_REPLY) {
        (void)getsockname(probe->sockets[NAT_LEG_INPUT], (struct sockaddr *)&peer, &size);
        peer.sin_addr = probe->host;
    }
    if (next == NAT_LEGS || !send_token(probe, probe->watch.fd, peer) || !await(probe, next)) {
        finish(probe, next);
    }
    return true;
}

static void on_datagram(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    (void)advance(FLY_CONTAINER(watch, struct nat_probe, watch));
}

/* A loop that was busy runs its timers before it reads. */
static void on_late(struct loop_timer *timer)
{
    struct nat_probe *probe = FLY_CONTAINER(timer, struct nat_probe, late);

    if (!advance(probe)) {
        finish(probe, probe->leg);
    }
}

void nat_probe_init(struct nat_probe *probe, struct loop *loop,
                    void (*done)(struct nat_probe *probe, enum nat_leg reached))
{
    *probe = (struct nat_probe){.loop = loop,
                                .done = done,
                                .sockets = {-1, -1, -1},
                                .watch = {.fd = -1, .ready = on_datagram},
                                .late.due = on_late};
    randombytes_buf(&probe->token, sizeof probe->token);
}

/* Each probe has the next port, because firewalls accept a flow that they have seen before. */
bool nat_probe_start(struct nat_probe *probe, const struct host_router *router,
                     const struct uplink *u)
{
    int *sockets = probe->sockets;

    nat_probe_stop(probe);
    probe->token++;
    const uint16_t port = (uint16_t)(FIRST_PORT + probe->token % PORTS);
    sockets[NAT_LEG_FORWARD] = host_router_socket(router, AF_INET, SOCK_DGRAM, 0);
    sockets[NAT_LEG_REPLY] = host_router_socket(router, AF_INET, SOCK_DGRAM, 0);
    sockets[NAT_LEG_INPUT] = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (bind_to(sockets[NAT_LEG_FORWARD], ROUTER_UPLINK,
                address_of(u->address, ROUTER_PROBE_PORT)) &&
        bind_to(sockets[NAT_LEG_REPLY], ROUTER_UPLINK, address_of(u->address, port)) &&
        bind_to(sockets[NAT_LEG_INPUT], u->name, address_of(INADDR_ANY, 0)) &&
        send_token(probe, sockets[NAT_LEG_REPLY], address_of(u->address + 1, ROUTER_PROBE_PORT)) &&
        await(probe, NAT_LEG_FORWARD)) {
        return true;
    }
    const int error = errno;
    nat_probe_stop(probe);
    errno = error;
    return false;
}

void nat_probe_stop(struct nat_probe *probe)
{
    loop_unset(&probe->late);
    loop_close(probe->loop, &probe->watch);
    for (size_t i = 0; i < NAT_LEGS; i++) {
        if (probe->sockets[i] >= 0) {
            (void)close(probe->sockets[i]);
        }
        probe->sockets[i] = -1;
    }
}
