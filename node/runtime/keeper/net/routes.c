#include "node/runtime/keeper/net/routes.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "proto/base/check.h"

enum { REPLY_TABLE = 100, UDP_TABLE = 101, LOOPBACK_INDEX = 1, PREFIX_BITS = 64 };

struct request {
    struct nlmsghdr head;
    uint8_t body[112];
};

static void append(struct request *r, const void *data, size_t size)
{
    const size_t at = r->head.nlmsg_len - sizeof r->head;

    FLY_CHECK(at + NLMSG_ALIGN(size) <= sizeof r->body);
    memcpy(r->body + at, data, size);
    r->head.nlmsg_len += (uint32_t)NLMSG_ALIGN(size);
}

static struct request begin(uint16_t type, const void *body, size_t size)
{
    const uint16_t create = type != RTM_DELROUTE ? NLM_F_CREATE | NLM_F_EXCL : 0;
    struct request r = {.head = {.nlmsg_len = sizeof r.head,
                                 .nlmsg_type = type,
                                 .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | create}};

    append(&r, body, size);
    return r;
}

static void put(struct request *r, uint16_t type, const void *data, size_t size)
{
    const struct rtattr attribute = {.rta_len = (uint16_t)RTA_LENGTH(size), .rta_type = type};

    append(r, &attribute, sizeof attribute);
    append(r, data, size);
}

static void put_number(struct request *r, uint16_t type, uint32_t number)
{
    put(r, type, &number, sizeof number);
}

static void put_loopback(struct request *r, uint16_t type, int family)
{
    if (family == AF_INET) {
        put_number(r, type, htonl(INADDR_LOOPBACK));
    } else {
        put(r, type, &in6addr_loopback, sizeof in6addr_loopback);
    }
}

static uint8_t address_bits(int family)
{
    return family == AF_INET ? 32 : 128;
}

/* The kernel replies during send(). */
static bool submit(int netlink, const struct request *r)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr body;
    } reply;

    if (send(netlink, r, r->head.nlmsg_len, 0) < 0 ||
        recv(netlink, &reply, sizeof reply, 0) != (ssize_t)sizeof reply) {
        return false;
    }
    errno = -reply.body.error;
    return errno == 0 || errno == EEXIST;
}

static struct request local_route(uint16_t type, int family, uint8_t table, uint8_t bits)
{
    const struct rtmsg body = {.rtm_family = (uint8_t)family,
                               .rtm_dst_len = bits,
                               .rtm_table = table,
                               .rtm_protocol = RTPROT_STATIC,
                               .rtm_scope = RT_SCOPE_HOST,
                               .rtm_type = RTN_LOCAL};
    struct request r = begin(type, &body, sizeof body);

    put_number(&r, RTA_OIF, LOOPBACK_INDEX);
    return r;
}

/* ip rule add from LOOPBACK table 100; ip route add local default dev lo table 100 */
bool routes_keep_replies(int netlink, int family)
{
    const struct fib_rule_hdr body = {.family = (uint8_t)family,
                                      .src_len = address_bits(family),
                                      .table = REPLY_TABLE,
                                      .action = FR_ACT_TO_TBL};
    struct request rule = begin(RTM_NEWRULE, &body, sizeof body);
    const struct request route = local_route(RTM_NEWROUTE, family, REPLY_TABLE, 0);

    put_loopback(&rule, FRA_SRC, family);
    return submit(netlink, &rule) && submit(netlink, &route);
}

/* ip rule add priority 101 ipproto udp sport PORT table 101 */
bool routes_add_udp_port(int netlink, int family, uint16_t port)
{
    const struct fib_rule_hdr body = {
        .family = (uint8_t)family, .table = UDP_TABLE, .action = FR_ACT_TO_TBL};
    const struct fib_rule_port_range ports = {port, port};
    const uint8_t protocol = IPPROTO_UDP;
    struct request rule = begin(RTM_NEWRULE, &body, sizeof body);

    put_number(&rule, FRA_PRIORITY, UDP_TABLE);
    put(&rule, FRA_IP_PROTO, &protocol, sizeof protocol);
    put(&rule, FRA_SPORT_RANGE, &ports, sizeof ports);
    return submit(netlink, &rule);
}

/* ip route add|delete local CLIENT dev lo src LOOPBACK table 101 */
static bool change_client(int netlink, uint16_t type, const union ip_address *client)
{
    const int family = client->any.sa_family;
    struct request route = local_route(type, family, UDP_TABLE, address_bits(family));

    if (family == AF_INET) {
        put_number(&route, RTA_DST, client->v4.sin_addr.s_addr);
    } else {
        put(&route, RTA_DST, &client->v6.sin6_addr, sizeof client->v6.sin6_addr);
    }
    put_loopback(&route, RTA_PREFSRC, family);
    return submit(netlink, &route);
}

bool routes_add_udp_client(int netlink, const union ip_address *client)
{
    return change_client(netlink, RTM_NEWROUTE, client);
}

bool routes_remove_udp_client(int netlink, const union ip_address *client)
{
    return change_client(netlink, RTM_DELROUTE, client);
}

bool routes_add_ipv6(int netlink, uint32_t device, const struct in6_addr *address,
                     const struct in6_addr *gateway)
{
    const struct ifaddrmsg on_device = {.ifa_family = AF_INET6,
                                        .ifa_prefixlen = PREFIX_BITS,
                                        .ifa_flags = IFA_F_NODAD,
                                        .ifa_index = device};
    const struct rtmsg everywhere = {.rtm_family = AF_INET6,
                                     .rtm_table = RT_TABLE_MAIN,
                                     .rtm_protocol = RTPROT_STATIC,
                                     .rtm_type = RTN_UNICAST};
    struct request own = begin(RTM_NEWADDR, &on_device, sizeof on_device);
    struct request route = begin(RTM_NEWROUTE, &everywhere, sizeof everywhere);

    put(&own, IFA_LOCAL, address, sizeof *address);
    put(&route, RTA_GATEWAY, gateway, sizeof *gateway);
    put_number(&route, RTA_OIF, device);
    put_number(&route, RTA_PRIORITY, 1); /* before the route that the gateway advertises later */
    return submit(netlink, &own) && submit(netlink, &route);
}
