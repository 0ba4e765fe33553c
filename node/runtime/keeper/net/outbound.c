#include "node/runtime/keeper/net/outbound.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node/runtime/keeper/net/ethernet.h"
#include "node/runtime/keeper/net/routes.h"
#include "node/runtime/keeper/net/subnet.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/private_subnet.h"

enum {
    DECISION_MS = 3000, /* after that, the program starts with slirp4netns */
    RETIRE_MS = 5000,
    NAT_METRIC = 100, /* differs from that of slirp4netns, so neither route replaces the other */
    SLIRP_TABLE = 103,
};

/* 0: the VM has no such device. */
static uint32_t find_device(int netlink, const char *name)
{
    struct ifreq device = {.ifr_ifindex = 0};

    (void)fly_copy_string(device.ifr_name, sizeof device.ifr_name, name);
    return ioctl(netlink, SIOCGIFINDEX, &device) == 0 ? (uint32_t)device.ifr_ifindex : 0;
}

/* Connections that began with slirp4netns stay there. In the other direction, slirp4netns resets
 * the connections that NAT can no longer carry. */
static bool set_routes(struct outbound *o, int netlink)
{
    const struct route nat = {.device = find_device(netlink, ETHERNET_DEVICE),
                              .gateway = PRIVATE_GATEWAY,
                              .metric = NAT_METRIC};
    const struct route slirp = {.device = find_device(netlink, SLIRP_DEVICE),
                                .gateway = o->slirp.subnet + SUBNET_GATEWAY_HOST};
    struct route earlier = slirp;

    earlier.table = SLIRP_TABLE;
    if (nat.device == 0 || (o->nat && !routes_set(netlink, &nat))) {
        return false;
    }
    if (slirp.device == 0 || o->slirp.starting) {
        return true;
    }
    if (o->nat) {
        ping_watch_cancel(&o->slirp.pings);
        (void)routes_set(netlink, &earlier);
        (void)routes_add_source_rule(netlink, o->slirp.subnet + SUBNET_OWN_HOST, SLIRP_TABLE);
        (void)routes_remove(netlink, &slirp);
    } else {
        (void)routes_set(netlink, &slirp);
        (void)routes_remove(netlink, &nat);
    }
    return true;
}

/* A line of /proc/net/tcp has "ADDRESS:PORT ADDRESS:PORT STATE", in hex. */
static bool table_has(FILE *table, const char *address)
{
    char line[256];
    bool found = false;

    while (!found && fgets(line, sizeof line, table) != NULL) {
        const char *local = strstr(line, address);
        const char *remote = local != NULL ? strchr(local, ' ') : NULL;
        const char *state = remote != NULL ? strchr(remote + 1, ' ') : NULL;
        found = state != NULL && strtol(state, NULL, 16) != TCP_TIME_WAIT;
    }
    return found;
}

static bool slirp_has_sockets(const struct slirp *slirp)
{
    static const char *const tables[] = {"tcp", "udp", "tcp6", "udp6"};
    char address[16];
    char path[40];
    bool found = false;

    (void)snprintf(address, sizeof address, "%08X:", htonl(slirp->subnet + SUBNET_OWN_HOST));
    if (setns(slirp->inside->vm, CLONE_NEWNET) != 0) {
        return true;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(tables) && !found; i++) {
        (void)snprintf(path, sizeof path, "/proc/thread-self/net/%s", tables[i]);
        FILE *table = fopen(path, "re");
        if (table != NULL) {
            found = table_has(table, address);
            (void)fclose(table);
        }
    }
    FLY_CHECK(setns(slirp->inside->home, CLONE_NEWNET) == 0);
    return found;
}

static void follow(struct outbound *o)
{
    struct slirp *slirp = &o->slirp;

    if (o->news.fd >= 0) {
        const int netlink = inside_netlink(slirp->inside);
        o->nat = host_router_has_note(o->router, ROUTER_NOTE_NAT);
        o->nat = netlink >= 0 && set_routes(o, netlink) && o->nat;
        if (netlink >= 0) {
            (void)close(netlink);
        }
    }
    o->waiting = o->waiting && !o->nat && !host_router_has_note(o->router, ROUTER_NOTE_SLIRP);
    if (o->waiting) {
        return;
    }
    loop_unset(&o->again);
    if (!o->nat || (slirp->inside->ipv6 && subnet_host_has_ipv6())) {
        if (slirp->vm == 0 && slirp->process.pid == 0) {
            slirp_start(slirp, o->vm);
        }
    } else if (slirp->vm != 0 && (slirp->starting || slirp_has_sockets(slirp))) {
        loop_set(slirp->loop, &o->again, RETIRE_MS);
    } else {
        slirp_stop(slirp);
    }
}

static void on_slirp_changed(struct slirp *slirp)
{
    struct outbound *o = FLY_CONTAINER(slirp, struct outbound, slirp);

    if (o->vm != 0) {
        follow(o);
    }
    o->changed(o);
}

static void on_news(struct loop_watch *watch, uint32_t events)
{
    struct outbound *o = FLY_CONTAINER(watch, struct outbound, news);
    char byte = 0;

    (void)events;
    (void)recv(watch->fd, &byte, 1, 0);
    follow(o);
    o->changed(o);
}

static void on_again(struct loop_timer *timer)
{
    struct outbound *o = FLY_CONTAINER(timer, struct outbound, again);

    o->waiting = false;
    follow(o);
    o->changed(o);
}

void outbound_init(struct outbound *o, const struct host_router *router,
                   void (*changed)(struct outbound *o))
{
    *o = (struct outbound){.slirp = o->slirp,
                           .router = router,
                           .changed = changed,
                           .news = {.fd = -1, .ready = on_news},
                           .again.due = on_again};
    o->slirp.changed = on_slirp_changed;
}

void outbound_start(struct outbound *o, pid_t vm)
{
    const int fd = o->router->fd >= 0 ? host_router_listen(o->router) : -1;

    o->vm = vm;
    o->nat = false;
    o->waiting =
        fd >= 0 && loop_watch(o->slirp.loop, &o->news, fd, EPOLLIN) &&
        faccessat(o->router->directory, ROUTER_UPLINK_LINK, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
    loop_set(o->slirp.loop, &o->again, DECISION_MS);
    follow(o);
}

bool outbound_is_starting(const struct outbound *o)
{
    return o->waiting || o->slirp.starting;
}

void outbound_stop(struct outbound *o)
{
    o->vm = 0;
    o->waiting = false;
    loop_unset(&o->again);
    loop_close(o->slirp.loop, &o->news);
    slirp_stop(&o->slirp);
}
