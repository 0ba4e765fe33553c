#include "node/platform/net/lan/floating_link.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/ethernet.h>
#include <netpacket/packet.h>
#include <stdio.h>
#include <unistd.h>

enum { RECEIVE_MAX = 1024, ARP_SENDER_MAC = 8 };

/* The address's label ends like this, so that no other address is ever replaced or removed. */
#define LABEL_SUFFIX ":fly"

/* Whether the host part is all zeros or all ones. */
static bool is_subnet_edge(const struct interface *i, const struct mdns_address *address)
{
    const uint32_t host_mask = ~fly_load_u32(i->netmask.bytes);
    const uint32_t host = fly_load_u32(address->bytes) & host_mask;

    return host == 0 || host == host_mask;
}

enum fly_status floating_link_check(const struct mdns_address *own,
                                    const struct mdns_address *floating, struct interface *out,
                                    struct fly_error *error)
{
    struct interface other;

    if (!interface_find(own, out) || !out->ethernet || own->size != 4) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the node's address must be IPv4 on an Ethernet or Wi-Fi interface");
    }
    if (!interface_in_subnet(out, floating) || is_subnet_edge(out, floating)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "it must be a host address in the subnet of %s", out->label);
    }
    if (interface_find(floating, &other) && strstr(other.label, LABEL_SUFFIX) == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "%s already has it: choose an unused address", other.label);
    }
    return FLY_OK;
}

static struct sockaddr_ll link_address(const struct interface *i)
{
    return (struct sockaddr_ll){.sll_family = AF_PACKET,
                                .sll_protocol = htons(ETH_P_ARP),
                                .sll_ifindex = (int)i->index,
                                .sll_halen = FLOATING_MAC_SIZE};
}

int floating_link_open(const struct interface *i)
{
    const struct sockaddr_ll at = link_address(i);
    const int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd >= 0 && bind(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        const int cause = errno;
        (void)close(fd);
        errno = cause;
        return -1;
    }
    return fd;
}

/* A host with two interfaces on the LAN answers its own probes through the other one. */
static bool is_own(const struct interface *i, const uint8_t *mac)
{
    bool own = memcmp(mac, i->mac, sizeof i->mac) == 0;

    for (unsigned k = 0; k < i->host_mac_count; k++) {
        own = own || memcmp(mac, i->host_macs[k], sizeof i->mac) == 0;
    }
    return own;
}

void floating_link_receive(int fd, const struct interface *i, struct floating *f)
{
    for (unsigned k = 0; k < RECEIVE_MAX; k++) {
        uint8_t arp[FLOATING_ARP_SIZE];
        struct sockaddr_ll from = {.sll_pkttype = PACKET_HOST};
        socklen_t from_size = sizeof from;
        const ssize_t size = recvfrom(fd, arp, sizeof arp, 0, (struct sockaddr *)&from, &from_size);
        if (size < 0) {
            return;
        }
        if (size == (ssize_t)sizeof arp && !is_own(i, arp + ARP_SENDER_MAC)) {
            floating_receive(f, (struct fly_bytes){arp, sizeof arp},
                             from.sll_pkttype == PACKET_BROADCAST);
        }
    }
}

/* Every member's size is a multiple of 4, as netlink requires. */
struct address_request {
    struct nlmsghdr header;
    struct ifaddrmsg address;
    struct rtattr local_attribute;
    uint8_t local[4];
    struct rtattr lifetime_attribute;
    struct ifa_cacheinfo lifetime;
    struct rtattr label_attribute;
    char label[IF_NAMESIZE];
};

/* The prefix is /32, so that the host never chooses the address as the source of its own packets.
 */
static int change_address(const struct interface *i, const uint8_t address[static 4], bool add)
{
    struct address_request request = {
        .header = {.nlmsg_len = sizeof request,
                   .nlmsg_type = add ? RTM_NEWADDR : RTM_DELADDR,
                   .nlmsg_flags = add ? NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE
                                      : NLM_F_REQUEST | NLM_F_ACK},
        .address = {.ifa_family = AF_INET, .ifa_prefixlen = 32, .ifa_index = i->index},
        .local_attribute = {RTA_LENGTH(sizeof request.local), IFA_LOCAL},
        .lifetime_attribute = {RTA_LENGTH(sizeof request.lifetime), IFA_CACHEINFO},
        .lifetime = {.ifa_prefered = FLOATING_LIFETIME_S, .ifa_valid = FLOATING_LIFETIME_S},
        .label_attribute = {RTA_LENGTH(sizeof request.label), IFA_LABEL}};
    struct {
        struct nlmsghdr header;
        struct nlmsgerr result;
    } reply = {.result.error = -EIO};
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    const size_t name_max = IF_NAMESIZE - sizeof LABEL_SUFFIX;
    const size_t name_size = strcspn(i->label, ":");

    if (fd < 0) {
        return errno;
    }
    memcpy(request.local, address, sizeof request.local);
    memcpy(mempcpy(request.label, i->label, name_size < name_max ? name_size : name_max),
           LABEL_SUFFIX, sizeof LABEL_SUFFIX);
    if (send(fd, &request, sizeof request, 0) < 0 || recv(fd, &reply, sizeof reply, 0) < 0) {
        reply.result.error = -errno;
    }
    (void)close(fd);
    return -reply.result.error;
}

int floating_link_apply(int fd, const struct interface *i, const struct floating *f,
                        const struct floating_step *step)
{
    struct sockaddr_ll to = link_address(i);

    if (step->release) {
        (void)change_address(i, f->address, false); /* otherwise it expires */
    }
    const int failure = step->renew ? change_address(i, f->address, true) : 0;
    if (failure == 0 && step->send) {
        memcpy(to.sll_addr, step->to, sizeof step->to);
        (void)sendto(fd, step->arp, sizeof step->arp, 0, (const struct sockaddr *)&to, sizeof to);
    }
    return failure;
}
