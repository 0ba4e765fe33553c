#include "node/platform/runtime/keeper/net/routes.h"

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "node/platform/runtime/keeper/net/netlink.h"
#include "proto/base/private_subnet.h"

enum {
    REPLY_TABLE = 100,
    UDP_TABLE = 101,
    DATAGRAM_PRIORITY = 102,
    REPLY_PRIORITY = 102, /* behind the marks, and before the flows of slirp4netns */
    LOOPBACK_INDEX = 1,
    PREFIX_BITS = 64
};

static void put_loopback(struct netlink_request *r, uint16_t type, int family)
{
    if (family == AF_INET) {
        netlink_put_number(r, type, htonl(INADDR_LOOPBACK));
    } else {
        netlink_put(r, type, &in6addr_loopback, sizeof in6addr_loopback);
    }
}

static uint8_t address_bits(int family)
{
    return family == AF_INET ? 32 : 128;
}

static struct netlink_request local_route(uint16_t type, int family, uint8_t table, uint8_t bits)
{
    const struct rtmsg body = {.rtm_family = (uint8_t)family,
                               .rtm_dst_len = bits,
                               .rtm_table = table,
                               .rtm_protocol = RTPROT_STATIC,
                               .rtm_scope = RT_SCOPE_HOST,
                               .rtm_type = RTN_LOCAL};
    struct netlink_request r =
        netlink_begin(type, type == RTM_DELROUTE ? 0 : NETLINK_NEW, &body, sizeof body);

    netlink_put_number(&r, RTA_OIF, LOOPBACK_INDEX);
    return r;
}

/* ip rule add from LOOPBACK table 100; ip route add local default dev lo table 100 */
bool routes_keep_replies(int netlink, int family)
{
    const struct fib_rule_hdr body = {.family = (uint8_t)family,
                                      .src_len = address_bits(family),
                                      .table = REPLY_TABLE,
                                      .action = FR_ACT_TO_TBL};
    struct netlink_request rule = netlink_begin(RTM_NEWRULE, NETLINK_NEW, &body, sizeof body);
    const struct netlink_request route = local_route(RTM_NEWROUTE, family, REPLY_TABLE, 0);

    put_loopback(&rule, FRA_SRC, family);
    return netlink_submit(netlink, &rule) && netlink_submit(netlink, &route);
}

/* ip rule add priority 101 ipproto udp sport PORT table 101 */
bool routes_add_udp_port(int netlink, int family, uint16_t port)
{
    const struct fib_rule_hdr body = {
        .family = (uint8_t)family, .table = UDP_TABLE, .action = FR_ACT_TO_TBL};
    const struct fib_rule_port_range ports = {port, port};
    const uint8_t protocol = IPPROTO_UDP;
    struct netlink_request rule = netlink_begin(RTM_NEWRULE, NETLINK_NEW, &body, sizeof body);

    netlink_put_number(&rule, FRA_PRIORITY, UDP_TABLE);
    netlink_put(&rule, FRA_IP_PROTO, &protocol, sizeof protocol);
    netlink_put(&rule, FRA_SPORT_RANGE, &ports, sizeof ports);
    return netlink_submit(netlink, &rule);
}

/* ip route add|delete local CLIENT dev lo src LOOPBACK table 101 */
static bool change_client(int netlink, uint16_t type, const union ip_address *client, uint32_t own)
{
    const int family = client->any.sa_family;
    struct netlink_request route = local_route(type, family, UDP_TABLE, address_bits(family));

    if (family == AF_INET) {
        netlink_put_number(&route, RTA_DST, client->v4.sin_addr.s_addr);
    } else {
        netlink_put(&route, RTA_DST, &client->v6.sin6_addr, sizeof client->v6.sin6_addr);
    }
    if (family == AF_INET && own != 0) {
        netlink_put_number(&route, RTA_PREFSRC, htonl(own));
    } else {
        put_loopback(&route, RTA_PREFSRC, family);
    }
    return netlink_submit(netlink, &route);
}

bool routes_add_udp_client(int netlink, const union ip_address *client, uint32_t own)
{
    return change_client(netlink, RTM_NEWROUTE, client, own);
}

bool routes_remove_udp_client(int netlink, const union ip_address *client, uint32_t own)
{
    return change_client(netlink, RTM_DELROUTE, client, own);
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
    struct netlink_request own =
        netlink_begin(RTM_NEWADDR, NETLINK_NEW, &on_device, sizeof on_device);
    struct netlink_request route =
        netlink_begin(RTM_NEWROUTE, NETLINK_NEW, &everywhere, sizeof everywhere);

    netlink_put(&own, IFA_LOCAL, address, sizeof *address);
    netlink_put(&route, RTA_GATEWAY, gateway, sizeof *gateway);
    netlink_put_number(&route, RTA_OIF, device);
    netlink_put_number(&route, RTA_PRIORITY,
                       1); /* before the route that the gateway advertises later */
    return netlink_submit(netlink, &own) && netlink_submit(netlink, &route);
}

/* ip rule add priority TABLE fwmark MARK table TABLE */
bool routes_add_mark_rule(int netlink, int family, uint32_t mark, uint8_t table)
{
    const struct fib_rule_hdr body = {
        .family = (uint8_t)family, .table = table, .action = FR_ACT_TO_TBL};
    struct netlink_request rule = netlink_begin(RTM_NEWRULE, NETLINK_NEW, &body, sizeof body);

    netlink_put_number(&rule, FRA_PRIORITY, table);
    netlink_put_number(&rule, FRA_FWMARK, mark);
    return netlink_submit(netlink, &rule);
}

/* ip rule add priority 102 from FROM to TO ipproto tcp sport FIRST-LAST table TABLE */
bool routes_add_reply_rule(int netlink, const struct route_replies *replies, uint8_t table)
{
    const struct fib_rule_hdr body = {.family = AF_INET,
                                      .src_len = 32,
                                      .dst_len = replies->to != 0 ? 32 : 0,
                                      .table = table,
                                      .action = FR_ACT_TO_TBL};
    const struct fib_rule_port_range ports = {replies->first_port, replies->last_port};
    const uint8_t protocol = IPPROTO_TCP;
    struct netlink_request rule = netlink_begin(RTM_NEWRULE, NLM_F_CREATE, &body, sizeof body);

    netlink_put_number(&rule, FRA_PRIORITY, REPLY_PRIORITY);
    netlink_put_number(&rule, FRA_SRC, htonl(replies->from));
    netlink_put_number(&rule, FRA_DST, htonl(replies->to));
    netlink_put(&rule, FRA_IP_PROTO, &protocol, sizeof protocol);
    netlink_put(&rule, FRA_SPORT_RANGE, &ports, sizeof ports);
    return netlink_submit(netlink, &rule);
}

/* ip route replace local TO dev DEVICE metric METRIC table local */
bool routes_set_local(int netlink, const struct route *route)
{
    const struct rtmsg body = {.rtm_family = AF_INET,
                               .rtm_dst_len = route->bits,
                               .rtm_table = RT_TABLE_LOCAL,
                               .rtm_protocol = RTPROT_STATIC,
                               .rtm_scope = RT_SCOPE_HOST,
                               .rtm_type = RTN_LOCAL};
    struct netlink_request r = netlink_begin(RTM_NEWROUTE, NETLINK_SET, &body, sizeof body);

    netlink_put_number(&r, RTA_DST, htonl(route->to));
    netlink_put_number(&r, RTA_OIF, route->device);
    netlink_put_number(&r, RTA_PRIORITY, route->metric);
    return netlink_submit(netlink, &r);
}

bool routes_keep_marked(int netlink, int family)
{
    return routes_add_mark_rule(netlink, family, ROUTES_KEPT_MARK, REPLY_TABLE);
}

/* ip rule add priority 102 ipproto udp to SUBNET table main */
bool routes_release_datagrams(int netlink)
{
    const struct fib_rule_hdr body = {.family = AF_INET,
                                      .dst_len = PRIVATE_SUBNET_BITS,
                                      .table = RT_TABLE_MAIN,
                                      .action = FR_ACT_TO_TBL};
    const uint8_t protocol = IPPROTO_UDP;
    struct netlink_request rule = netlink_begin(RTM_NEWRULE, NETLINK_NEW, &body, sizeof body);

    netlink_put_number(&rule, FRA_PRIORITY, DATAGRAM_PRIORITY);
    netlink_put_number(&rule, FRA_DST, htonl(PRIVATE_SUBNET));
    netlink_put(&rule, FRA_IP_PROTO, &protocol, sizeof protocol);
    return netlink_submit(netlink, &rule);
}

/* ip rule add|delete priority TABLE to ADDRESS ipproto PROTOCOL sport PORT dport PORT table TABLE
 */
static bool change_flow(int netlink, uint16_t type, const struct route_flow *flow, uint8_t table)
{
    const struct fib_rule_hdr body = {
        .family = AF_INET, .dst_len = 32, .table = table, .action = FR_ACT_TO_TBL};
    const struct fib_rule_port_range from = {flow->from_port, flow->from_port};
    const struct fib_rule_port_range to = {flow->to_port, flow->to_port};
    const uint8_t protocol = (uint8_t)flow->protocol;
    struct netlink_request rule =
        netlink_begin(type, type == RTM_DELRULE ? 0 : NETLINK_NEW, &body, sizeof body);

    netlink_put_number(&rule, FRA_PRIORITY, table);
    netlink_put_number(&rule, FRA_DST, htonl(flow->to));
    netlink_put(&rule, FRA_IP_PROTO, &protocol, sizeof protocol);
    netlink_put(&rule, FRA_SPORT_RANGE, &from, sizeof from);
    netlink_put(&rule, FRA_DPORT_RANGE, &to, sizeof to);
    return netlink_submit(netlink, &rule);
}

bool routes_add_flow_rule(int netlink, const struct route_flow *flow, uint8_t table)
{
    return change_flow(netlink, RTM_NEWRULE, flow, table);
}

bool routes_remove_flow_rule(int netlink, const struct route_flow *flow, uint8_t table)
{
    return change_flow(netlink, RTM_DELRULE, flow, table);
}

bool routes_remove(int netlink, const struct route *route)
{
    const struct rtmsg body = {.rtm_family = AF_INET,
                               .rtm_dst_len = route->bits,
                               .rtm_table = route->table != 0 ? route->table : RT_TABLE_MAIN,
                               .rtm_scope = RT_SCOPE_NOWHERE};
    struct netlink_request r = netlink_begin(RTM_DELROUTE, 0, &body, sizeof body);

    netlink_put_number(&r, RTA_DST, htonl(route->to));
    netlink_put_number(&r, RTA_OIF, route->device);
    return netlink_submit(netlink, &r);
}

bool routes_set(int netlink, const struct route *route)
{
    const struct rtmsg body = {.rtm_family = AF_INET,
                               .rtm_dst_len = route->bits,
                               .rtm_table = route->table != 0 ? route->table : RT_TABLE_MAIN,
                               .rtm_protocol = RTPROT_STATIC,
                               .rtm_scope = route->gateway != 0 ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
                               .rtm_type = RTN_UNICAST};
    struct netlink_request r = netlink_begin(RTM_NEWROUTE, NETLINK_SET, &body, sizeof body);

    netlink_put_number(&r, RTA_DST, htonl(route->to));
    netlink_put_number(&r, RTA_OIF, route->device);
    netlink_put_number(&r, RTA_PRIORITY, route->metric);
    if (route->source != 0) {
        netlink_put_number(&r, RTA_PREFSRC, htonl(route->source));
    }
    if (route->gateway != 0) {
        netlink_put_number(&r, RTA_GATEWAY, htonl(route->gateway));
    }
    return netlink_submit(netlink, &r);
}
