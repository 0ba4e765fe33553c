#include "node/platform/runtime/keeper/net/ethernet.h"

#include <errno.h>
#include <linux/netlink.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/devices.h"
#include "node/platform/runtime/keeper/net/proxy_path.h"
#include "node/platform/runtime/keeper/net/routes.h"
#include "proto/base/private_subnet.h"

void ethernet_init(struct ethernet *e, const struct vm *vm, struct inside *inside,
                   struct loop *loop)
{
    *e = (struct ethernet){
        .vm = vm, .inside = inside, .router.fd = -1, .claim = -1, .wake.loop = loop};
    arrivals_init(&e->arrivals, loop, inside);
    inside->address = vm->address;
    inside->private_localhost = vm->private_localhost;
}

/* Abstract socket names belong to a network namespace, and end with their process. */
static bool reserve(struct ethernet *e)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    const int fd = host_router_socket(&e->router, AF_UNIX, SOCK_DGRAM, 0);

    (void)snprintf(at.sun_path + 1, sizeof at.sun_path - 1, "%08x", e->vm->address);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return false;
    }
    e->claim = fd;
    return fd >= 0;
}

enum fly_status ethernet_claim(struct ethernet *e, struct fly_error *error)
{
    if (e->vm->address == 0) {
        return FLY_OK;
    }
    bool ok =
        e->router.fd >= 0 || host_router_open(&e->router, "../../" ROUTER_DIRECTORY, e->vm->id);
    ok = ok && (e->claim >= 0 || reserve(e));
    if (ok && e->vm->sleep_ms != 0 && !e->wakes) {
        e->wake.gate = e->inside->gate;
        ok = e->wakes = wake_open(&e->wake, &e->router, e->vm->address);
    }
    if (ok) {
        return FLY_OK;
    }
    if (errno == EADDRINUSE || errno == EBUSY) {
        return fly_error_set(error, FLY_ABORTED, "waiting for another VM to release the address");
    }
    return fly_error_set(error, FLY_UNAVAILABLE,
                         "cannot join the host's private network: %s; if the kernel lacks tun or "
                         "veth, deploy with --network relayed",
                         strerror(errno));
}

/* In the router. The device of an earlier start may linger while its sockets send their last data,
 * so the name includes the namespace. */
static bool attach_outside(struct ethernet *e, int netlink)
{
    struct stat space;
    char name[16];

    if (fstat(e->inside->vm, &space) != 0) {
        return false;
    }
    for (unsigned attempt = 0; attempt < 16; attempt++) {
        (void)snprintf(name, sizeof name, ROUTER_REPLICA_PREFIX "%04x-%08x%x",
                       e->vm->address & UINT16_MAX, (uint32_t)space.st_ino, attempt);
        if (devices_add_pair(netlink, name, ETHERNET_DEVICE, e->inside->vm, e->vm->address)) {
            e->device = devices_bring_up(netlink, name);
            return e->device != 0 &&
                   (!e->vm->out || devices_set_group(netlink, e->device, ROUTER_OUTBOUND_GROUP));
        }
        if (errno != EEXIST) {
            return false;
        }
    }
    return false;
}

/* In the VM. The keeper marks the connections that it makes to the VM's address in the name of
 * outside clients, and these settings keep the replies away from eth0. */
static bool attach_inside(struct ethernet *e, int netlink)
{
    (void)devices_set("ipv6/conf/" ETHERNET_DEVICE "/disable_ipv6", "1");
    (void)devices_set("netfilter/nf_conntrack_tcp_be_liberal", "1"); /* for localhost.h */
    /* The router filters sources, and the default route may not lead to the proxy. */
    (void)devices_configure("all", "rp_filter", "0");
    (void)devices_configure(ETHERNET_DEVICE, "rp_filter", "0");
    if (e->inside->ipv6) {
        e->inside->ipv6 =
            devices_set("ipv6/fwmark_reflect", "1") && routes_keep_marked(netlink, AF_INET6);
    }
    const uint32_t device = devices_bring_up(netlink, ETHERNET_DEVICE);
    return device != 0 &&
           devices_add_address(netlink, device, e->vm->address, PRIVATE_SUBNET_BITS) &&
           devices_set("ipv4/tcp_fwmark_accept", "1") && devices_set("ipv4/fwmark_reflect", "1") &&
           routes_keep_marked(netlink, AF_INET) &&
           proxy_path_route_replies(netlink, device, e->vm->address, e->vm->bind, e->vm->port) &&
           (e->vm->private_localhost || routes_release_datagrams(netlink));
}

static bool run_in(struct ethernet *e, int space, bool (*step)(struct ethernet *e, int netlink))
{
    if (setns(space, CLONE_NEWNET) != 0) {
        return false;
    }
    const int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    const bool ok = netlink >= 0 && step(e, netlink);
    const int error = errno;
    if (netlink >= 0) {
        (void)close(netlink);
    }
    errno = error;
    host_router_leave(&e->router);
    return ok;
}

bool ethernet_attach(struct ethernet *e)
{
    return e->vm->address == 0 ||
           (run_in(e, e->router.fd, attach_outside) && run_in(e, e->inside->vm, attach_inside));
}

static bool route_replies(struct ethernet *e, int netlink)
{
    const uint32_t device = devices_bring_up(netlink, ETHERNET_DEVICE);

    return device != 0 &&
           proxy_path_route_replies(netlink, device, e->vm->address, e->vm->bind, e->vm->port);
}

bool ethernet_follow_host(struct ethernet *e)
{
    return e->vm->address == 0 || e->device == 0 || e->inside->vm < 0 ||
           run_in(e, e->inside->vm, route_replies);
}

static bool add_route(struct ethernet *e, int netlink)
{
    return routes_set(netlink,
                      &(struct route){.to = e->vm->address, .bits = 32, .device = e->device});
}

bool ethernet_connect(struct ethernet *e)
{
    if (e->vm->address == 0) {
        return true;
    }
    arrivals_open(&e->arrivals);
    return run_in(e, e->router.fd, add_route);
}

void ethernet_refuse_proxy(struct ethernet *e, bool refuses)
{
    const uint32_t closed = refuses ? ROUTER_CLOSED_GROUP : 0;
    const int netlink = e->router.fd >= 0 && refuses != e->refuses_proxy
                            ? host_router_socket(&e->router, AF_NETLINK, SOCK_RAW, NETLINK_ROUTE)
                            : -1;

    if (netlink < 0) {
        return;
    }
    e->refuses_proxy = refuses;
    if (refuses && e->device != 0) {
        (void)devices_set_group(netlink, e->device,
                                closed | (e->vm->out ? ROUTER_OUTBOUND_GROUP : 0));
    }
    if (e->wakes) {
        (void)devices_set_group(netlink, e->wake.index, closed);
    }
    (void)close(netlink);
}

bool ethernet_has_received(const struct inside *inside)
{
    uint64_t packets = 0;

    return inside->address != 0 && inside->vm >= 0 &&
           (!inside_counter(inside, "dev", ETHERNET_DEVICE ":", 1, &packets) || packets > 0);
}

void ethernet_detach(struct ethernet *e)
{
    arrivals_shut(&e->arrivals);
}

void ethernet_close(struct ethernet *e)
{
    host_router_close(&e->router);
}
