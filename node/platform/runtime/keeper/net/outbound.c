#include "node/platform/runtime/keeper/net/outbound.h"

#include <fcntl.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/ethernet.h"
#include "node/platform/runtime/keeper/net/routes.h"
#include "node/platform/runtime/keeper/net/subnet.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/private_subnet.h"

enum {
    DECISION_MS = 3000, /* after that, the program starts with slirp4netns */
    RETIRE_MS = 5000,
    NAT_METRIC = 100, /* differs from that of slirp4netns, so neither route replaces the other */
};

/* 0: the VM has no such device. */
static uint32_t find_device(int netlink, const char *name)
{
    struct ifreq device = {.ifr_ifindex = 0};

    (void)fly_copy_string(device.ifr_name, sizeof device.ifr_name, name);
    return ioctl(netlink, SIOCGIFINDEX, &device) == 0 ? (uint32_t)device.ifr_ifindex : 0;
}

/* A connection that began while the sockets are listed would be missed, so new ones wait meanwhile.
 */
static void keep_connections(struct outbound *o, int netlink, const struct route *slirp)
{
    struct route earlier = *slirp;
    struct route nowhere = *slirp;

    earlier.table = SLIRP_FLOWS_TABLE;
    nowhere.gateway = o->slirp.subnet + SUBNET_SILENT_HOST;
    (void)routes_set(netlink, &earlier);
    (void)routes_set(netlink, &nowhere);
    slirp_flows_keep(&o->flows, o->slirp.inside, netlink);
}

/* Connections that began with slirp4netns stay there. In the other direction, slirp4netns resets
 * the connections that NAT can no longer carry. */
static void set_routes(struct outbound *o, int netlink)
{
    const struct route nat = {.device = find_device(netlink, ETHERNET_DEVICE),
                              .gateway = PRIVATE_GATEWAY,
                              .metric = NAT_METRIC};
    const struct route slirp = {.device = find_device(netlink, SLIRP_DEVICE),
                                .gateway = o->slirp.subnet + SUBNET_GATEWAY_HOST,
                                .source = o->slirp.inside->address};
    const bool was_by_slirp = o->by_slirp;

    o->nat = o->nat && nat.device != 0 && routes_set(netlink, &nat);
    o->by_slirp = false;
    if (slirp.device == 0 || o->slirp.starting) {
        return;
    }
    if (!o->nat) {
        o->by_slirp = routes_set(netlink, &slirp);
        (void)routes_remove(netlink, &nat);
        return;
    }
    ping_watch_cancel(&o->slirp.pings);
    if (was_by_slirp) {
        keep_connections(o, netlink, &slirp);
        (void)routes_remove(netlink, &slirp);
    }
}

static void follow(struct outbound *o)
{
    struct slirp *slirp = &o->slirp;
    const int netlink = slirp->inside->address != 0 ? inside_netlink(slirp->inside) : -1;

    o->nat = netlink >= 0 && o->news.fd >= 0 && host_router_has_note(o->router, ROUTER_NOTE_NAT);
    if (netlink >= 0) {
        set_routes(o, netlink);
        slirp_flows_prune(&o->flows, slirp->inside, netlink);
        (void)close(netlink);
    }
    o->waiting = o->waiting && !o->nat && !host_router_has_note(o->router, ROUTER_NOTE_SLIRP);
    if (o->waiting) {
        return;
    }
    loop_unset(&o->again);
    if (o->flows.count > 0) {
        loop_set(slirp->loop, &o->again, RETIRE_MS);
    }
    if (!o->nat || (slirp->inside->ipv6 && subnet_host_has_ipv6())) {
        if (slirp->vm == 0 && slirp->process.pid == 0) {
            slirp_start(slirp, o->vm);
        }
    } else if (slirp->vm != 0 && (slirp->starting || o->flows.count > 0)) {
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
    o->nat = o->by_slirp = false;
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
    slirp_flows_fini(&o->flows);
    slirp_stop(&o->slirp);
}
