#include "node/platform/runtime/keeper/net/wake.h"

#include <errno.h>
#include <linux/netlink.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/devices.h"
#include "node/platform/runtime/keeper/net/routes.h"
#include "proto/base/check.h"

enum {
    PACKET_MAX = 2048, /* above the device's MTU */
    HELD_BYTES_MAX = 1 << 20,
    BATCH_MAX = 64,
    FALLBACK_METRIC = 100, /* after the route to eth0, which exists only while the program runs */
    TCP_FLAGS_AT = 13,
};

struct held {
    struct fly_list link;
    size_t size;
    uint8_t packet[];
};

static void pass_on(const struct wake *wake, const uint8_t *packet, size_t size)
{
    const ssize_t put = write(wake->device.fd, packet, size);

    (void)put; /* IP may lose packets */
}

/* If the program did not wake, the router or the keeper refuses the callers. */
static void on_gate(struct gate_wait *wait, bool ready)
{
    struct wake *wake = FLY_CONTAINER(wait, struct wake, wait);

    (void)ready;
    for (struct fly_list *at = wake->held.next, *next; at != &wake->held; at = next) {
        struct held *one = FLY_CONTAINER(at, struct held, link);
        next = at->next;
        pass_on(wake, one->packet, one->size);
        free(one);
    }
    fly_list_init(&wake->held);
    wake->held_bytes = 0;
}

/* A ping wakes nothing, and neither does the rest of a connection that has ended. */
static bool is_use(const uint8_t *packet, size_t size)
{
    struct iphdr ip;

    if (size < sizeof ip) {
        return false;
    }
    memcpy(&ip, packet, sizeof ip);
    const size_t flags = ip.ihl * sizeof(uint32_t) + TCP_FLAGS_AT;
    return ip.protocol == IPPROTO_UDP || (ip.protocol == IPPROTO_TCP && flags < size &&
                                          (packet[flags] & (TH_SYN | TH_ACK)) == TH_SYN);
}

static void hold(struct wake *wake, const uint8_t *packet, size_t size)
{
    struct held *one = wake->held_bytes < HELD_BYTES_MAX ? malloc(sizeof *one + size) : NULL;

    if (one != NULL) {
        one->size = size;
        memcpy(one->packet, packet, size);
        fly_list_append(&wake->held, &one->link);
        wake->held_bytes += sizeof *one + size;
    }
}

static void on_packets(struct loop_watch *watch, uint32_t events)
{
    struct wake *wake = FLY_CONTAINER(watch, struct wake, device);
    uint8_t packet[PACKET_MAX];
    ssize_t size = 0;

    (void)events;
    for (int i = 0; i < BATCH_MAX && (size = read(watch->fd, packet, sizeof packet)) > 0; i++) {
        if (!is_use(packet, (size_t)size) || gate_enter(wake->gate, &wake->wait)) {
            pass_on(wake, packet, (size_t)size);
        } else {
            hold(wake, packet, (size_t)size);
        }
    }
}

/* In the router. */
static bool add_routes(struct wake *wake, const char *name, uint32_t address)
{
    const int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

    if (netlink < 0) {
        return false;
    }
    const uint32_t device = devices_bring_up(netlink, name);
    const struct route use = {address, 32, device, .table = ROUTER_WAKE_TABLE};
    const struct route asleep = {address, 32, device, .metric = FALLBACK_METRIC};
    const bool ok = device != 0 && devices_configure(name, "rp_filter", "0") &&
                    routes_add_mark_rule(netlink, AF_INET, ROUTER_WAKE_MARK, ROUTER_WAKE_TABLE) &&
                    routes_set(netlink, &use) && routes_set(netlink, &asleep);
    wake->index = device;
    const int error = errno;
    (void)close(netlink);
    errno = error;
    return ok;
}

bool wake_open(struct wake *wake, const struct host_router *router, uint32_t address)
{
    char name[16];

    (void)snprintf(name, sizeof name, ROUTER_WAKE_PREFIX "%04x", address & UINT16_MAX);
    fly_list_init(&wake->held);
    wake->wait.done = on_gate;
    wake->device = (struct loop_watch){.fd = -1, .ready = on_packets};
    if (!host_router_enter(router)) {
        return false;
    }
    const int fd = devices_open_tun(name, 0);
    const bool ok = fd >= 0 && loop_watch(wake->loop, &wake->device, fd, EPOLLIN) &&
                    add_routes(wake, name, address);
    const int error = errno;
    host_router_leave(router);
    if (!ok) {
        loop_close(wake->loop, &wake->device);
    }
    errno = error;
    return ok;
}
