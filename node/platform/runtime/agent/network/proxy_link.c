#include "node/platform/runtime/agent/network/proxy_link.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/devices.h"
#include "node/platform/runtime/keeper/net/netlink.h"
#include "node/platform/runtime/keeper/net/proxy_path.h"
#include "node/platform/runtime/keeper/net/routes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    SLOTS = 100,
    MAC_ADDRESS_AT = 2,
    TCP_FLAGS_AT = 13,
    FRESH_MS = 1000, /* a success counts for so long */
    SURE_MS = 2000,  /* of failures; a firewall that reloads drops everything for a moment */
};

static void close_keeping_errno(int *fd)
{
    const int error = errno;

    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
    errno = error;
}

/* --- the filter --- */

/* Drops the SYN of any other user. The router lets no other packet begin a connection, and the
 * kernel sends some later packets without their socket. -1: errno. */
static int load_filter(uint32_t user)
{
    const struct bpf_insn program[] = {
        {.code = BPF_ALU64 | BPF_MOV | BPF_X, .dst_reg = BPF_REG_6, .src_reg = BPF_REG_1},
        {.code = BPF_JMP | BPF_CALL, .imm = BPF_FUNC_get_socket_uid},
        {.code = BPF_JMP32 | BPF_JEQ | BPF_K, .imm = (int32_t)user, .off = 7},
        {.code = BPF_LD | BPF_B | BPF_ABS, .imm = ETH_HLEN}, /* the length of the IP header */
        {.code = BPF_ALU | BPF_AND | BPF_K, .imm = 0xf},
        {.code = BPF_ALU | BPF_LSH | BPF_K, .imm = 2},
        {.code = BPF_LD | BPF_B | BPF_IND, .imm = ETH_HLEN + TCP_FLAGS_AT},
        {.code = BPF_ALU | BPF_AND | BPF_K, .imm = TH_SYN},
        {.code = BPF_JMP | BPF_JEQ | BPF_K, .imm = 0, .off = 1},
        {.code = BPF_JMP | BPF_JA, .off = 2},
        {.code = BPF_ALU64 | BPF_MOV | BPF_K, .imm = TC_ACT_OK},
        {.code = BPF_JMP | BPF_EXIT},
        {.code = BPF_ALU64 | BPF_MOV | BPF_K, .imm = TC_ACT_SHOT},
        {.code = BPF_JMP | BPF_EXIT},
    };
    static const char license[] = "GPL";
    union bpf_attr load;

    memset(&load, 0, sizeof load);
    load.prog_type = BPF_PROG_TYPE_SCHED_CLS;
    load.insns = (uintptr_t)program;
    load.insn_cnt = FLY_ARRAY_COUNT(program);
    load.license = (uintptr_t)license;
    return (int)syscall(SYS_bpf, BPF_PROG_LOAD, &load, sizeof load);
}

/* tc qdisc add dev DEVICE clsact; tc filter replace dev DEVICE egress bpf direct-action … */
static bool attach_filter(int netlink, uint32_t device, uint32_t user)
{
    const struct tcmsg queue = {.tcm_ifindex = (int)device,
                                .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0),
                                .tcm_parent = TC_H_CLSACT};
    const struct tcmsg egress = {.tcm_ifindex = (int)device,
                                 .tcm_handle = 1,
                                 .tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_EGRESS),
                                 .tcm_info = TC_H_MAKE(1U << 16, htons(ETH_P_ALL))};
    struct netlink_request qdisc = netlink_begin(RTM_NEWQDISC, NETLINK_NEW, &queue, sizeof queue);
    struct netlink_request filter =
        netlink_begin(RTM_NEWTFILTER, NETLINK_SET, &egress, sizeof egress);
    int program = load_filter(user);

    netlink_put(&qdisc, TCA_KIND, "clsact", sizeof "clsact");
    netlink_put(&filter, TCA_KIND, "bpf", sizeof "bpf");
    const size_t options = netlink_open_nest(&filter, TCA_OPTIONS);
    netlink_put_number(&filter, TCA_BPF_FD, (uint32_t)program);
    netlink_put_number(&filter, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
    netlink_close_nest(&filter, options);
    const bool attached =
        program >= 0 && netlink_submit(netlink, &qdisc) && netlink_submit(netlink, &filter);
    close_keeping_errno(&program);
    return attached;
}

/* --- the pair --- */

static uint32_t slot_of(uint32_t subnet)
{
    return ((subnet - PROXY_FIRST_SUBNET) >> (32 - PRIVATE_SUBNET_BITS)) % SLOTS;
}

static const char *name_of(uint32_t subnet, char out[static IF_NAMESIZE])
{
    (void)snprintf(out, IF_NAMESIZE, "flyproxy%u", slot_of(subnet));
    return out;
}

/* In the router. Returns the subnet, which the MAC address contains; 0: errno. */
static uint32_t open_pair(const struct host_router *router, int netlink)
{
    struct ifreq device = {.ifr_name = ROUTER_PROXY};
    char name[IF_NAMESIZE];
    uint32_t subnet = 0;

    if (ioctl(netlink, SIOCGIFHWADDR, &device) == 0) {
        memcpy(&subnet, device.ifr_hwaddr.sa_data + MAC_ADDRESS_AT, sizeof subnet);
        return ntohl(subnet);
    }
    errno = EEXIST;
    for (uint32_t slot = 0; slot < SLOTS && errno == EEXIST; slot++) {
        subnet = PROXY_FIRST_SUBNET + (slot << (32 - PRIVATE_SUBNET_BITS));
        if (devices_add_pair(netlink, ROUTER_PROXY, name_of(subnet, name), router->home, subnet)) {
            return subnet;
        }
    }
    return 0;
}

/* Returns the subnet; 0: errno. */
static uint32_t set_up_router_end(const struct host_router *router)
{
    if (!host_router_enter(router)) {
        return 0;
    }
    int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    const uint32_t subnet = netlink >= 0 ? open_pair(router, netlink) : 0;
    const struct route back = {.to = PROXY_SOURCES,
                               .bits = PROXY_SOURCES_BITS,
                               .device = subnet != 0 ? devices_bring_up(netlink, ROUTER_PROXY) : 0};
    const bool routed = back.device != 0 && routes_set(netlink, &back);
    close_keeping_errno(&netlink);
    host_router_leave(router);
    return routed ? subnet : 0;
}

/* The device stays down until it has its filter. The agents of one machine share the sources. */
static bool set_up_host_end(uint32_t subnet, uint32_t user)
{
    char name[IF_NAMESIZE];
    char ipv6[64];
    int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    const uint32_t device = netlink >= 0 ? if_nametoindex(name_of(subnet, name)) : 0;
    const struct route replicas = {.to = subnet, .bits = PRIVATE_SUBNET_BITS, .device = device};
    const struct route sources = {.to = PROXY_SOURCES,
                                  .bits = PROXY_SOURCES_BITS,
                                  .device = device,
                                  .metric = slot_of(subnet)};

    if (device != 0) {
        (void)snprintf(ipv6, sizeof ipv6, "ipv6/conf/%s/disable_ipv6", name);
        (void)devices_set(ipv6, "1");
    }
    const bool ok = device != 0 && attach_filter(netlink, device, user) &&
                    devices_bring_up(netlink, name) != 0 && routes_set(netlink, &replicas) &&
                    routes_set_local(netlink, &sources);
    close_keeping_errno(&netlink);
    return ok;
}

/* --- the probe --- */

/* The reset leaves no socket in TIME_WAIT. */
static void end_probe(struct proxy_link *link)
{
    close_keeping_errno(&link->listener);
    close_keeping_errno(&link->caller);
}

static bool has_connected(const struct proxy_link *link)
{
    struct sockaddr_in peer;
    socklen_t size = sizeof peer;

    return link->caller >= 0 && getpeername(link->caller, (struct sockaddr *)&peer, &size) == 0;
}

/* The router's own address answers, so that no replica wakes. */
static void begin_probe(struct proxy_link *link, const struct host_router *router)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(PRIVATE_GATEWAY)};
    struct sockaddr_in from = {.sin_family = AF_INET};
    socklen_t size = sizeof to;

    end_probe(link);
    (void)inet_pton(AF_INET, PROXY_WEB_SOURCE, &from.sin_addr);
    link->listener = host_router_socket(router, AF_INET, SOCK_STREAM, 0);
    link->caller = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (link->listener >= 0 && link->caller >= 0 &&
        bind(link->listener, (const struct sockaddr *)&to, sizeof to) == 0 &&
        listen(link->listener, 1) == 0 &&
        getsockname(link->listener, (struct sockaddr *)&to, &size) == 0 &&
        fchown(link->caller, link->user, (gid_t)-1) == 0 &&
        bind(link->caller, (const struct sockaddr *)&from, sizeof from) == 0) {
        to.sin_addr.s_addr = htonl(link->connected + (PRIVATE_GATEWAY - PRIVATE_SUBNET));
        (void)connect(link->caller, (const struct sockaddr *)&to, sizeof to);
    }
}

static void succeed(struct proxy_link *link, int64_t now_ms)
{
    end_probe(link);
    link->subnet = link->connected;
    link->obstacle[0] = '\0';
    link->checking = false;
    link->failing_ms = 0;
    link->worked_ms = now_ms;
}

/* The next attempt repairs the pair first. */
static void give_up(struct proxy_link *link, const char *obstacle, const char *detail)
{
    end_probe(link);
    (void)snprintf(link->obstacle, sizeof link->obstacle, "%s%s", obstacle, detail);
    link->subnet = link->connected = 0;
    link->checking = false;
}

void proxy_link_init(struct proxy_link *link)
{
    *link = (struct proxy_link){.listener = -1, .caller = -1};
}

void proxy_link_check(struct proxy_link *link, const struct host_router *router, uint32_t user,
                      bool has_rules)
{
    const int64_t now_ms = fly_clock_boot_ms();
    char name[IF_NAMESIZE];

    if (link->connected == 0 || link->user != user) {
        link->user = user;
        link->connected = set_up_router_end(router);
        if (link->connected == 0 || !set_up_host_end(link->connected, user)) {
            give_up(link, "cannot connect the proxy to the router: ", strerror(errno));
            return;
        }
    } else if (has_connected(link)) {
        succeed(link, now_ms);
        return;
    } else if (link->checking && has_rules && now_ms - link->failing_ms >= SURE_MS) {
        give_up(link, "a firewall or a route blocks the host's own connections through ",
                name_of(link->connected, name));
        return;
    } else if (!link->checking && now_ms - link->worked_ms < FRESH_MS) {
        return;
    }
    begin_probe(link, router);
    if (has_connected(link)) {
        succeed(link, now_ms);
        return;
    }
    link->checking = true;
    if (link->failing_ms == 0 || !has_rules) {
        link->failing_ms = now_ms;
    }
}

void proxy_link_fini(struct proxy_link *link)
{
    end_probe(link);
}
