#include "node/platform/runtime/agent/network/host_table.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/netlink.h"
#include "proto/base/check.h"
#include "proto/model/ports/subnet.h"

/* A VPN's route may have a smaller MTU than the replica's eth0. */
#define CLAMP "tcp flags & syn == syn tcp option maxseg size set rt mtu"

#define NFTABLES(message) (NFNL_SUBSYS_NFTABLES << 8 | (message))

void host_table_text(const struct uplink *u, char out[static HOST_TABLE_TEXT_SIZE])
{
    char address[PRIVATE_TEXT_SIZE];
    const char *name = u->name;

    (void)private_format(u->address, address);
    const int size = snprintf(out, HOST_TABLE_TEXT_SIZE,
                              "table ip %s; delete table ip %s; table ip %s { "
                              "chain admit { type filter hook prerouting priority -390; "
                              "iifname \"%s\" ip saddr 0.0.0.0 ip saddr set %s; }; "
                              "chain replies { type filter hook prerouting priority 1000; "
                              "iifname \"%s\" ip daddr 127.0.0.0/8 drop; "
                              "ip daddr %s ct direction reply goto deliver; }; "
                              "chain deliver { "
                              "ct status dnat ip saddr set ct original ip daddr; "
                              "ct status dnat tcp sport set ct original proto-dst; "
                              "ct status dnat udp sport set ct original proto-dst; "
                              "dup to %s drop; }; "
                              "chain strays { type filter hook input priority -150; "
                              "ct state != invalid accept; socket wildcard 0 accept; "
                              "iifname != \"lo\" tcp flags & (syn | rst) == 0 drop; }; "
                              "chain copies { type filter hook output priority -150; "
                              "oifname \"%s\" " CLAMP "; }; "
                              "chain forward { type filter hook forward priority -150; "
                              "oifname \"%s\" iifname != \"%s\" drop; "
                              "iifname \"%s\" ct state invalid drop; "
                              "iifname \"%s\" " CLAMP "; }; "
                              "chain sources { type nat hook postrouting priority 100; "
                              "iifname \"%s\" masquerade; }; "
                              "chain leaks { type filter hook postrouting priority 1000; "
                              "ip daddr %s/31 oifname != \"%s\" drop; }; }",
                              name, name, name, name, address, name, address, address, name, name,
                              name, name, name, name, address, name);
    FLY_CHECK(size < HOST_TABLE_TEXT_SIZE);
}

/* Without nft(8), because the agent may be exiting. */
void host_table_remove(const struct uplink *u)
{
    const struct nfgenmsg batch = {.res_id = htons(NFNL_SUBSYS_NFTABLES)};
    const struct nfgenmsg family = {.nfgen_family = NFPROTO_IPV4};
    struct netlink_request requests[] = {
        netlink_begin(NFNL_MSG_BATCH_BEGIN, 0, &batch, sizeof batch),
        netlink_begin(NFTABLES(NFT_MSG_DELTABLE), 0, &family, sizeof family),
        netlink_begin(NFNL_MSG_BATCH_END, 0, &batch, sizeof batch)};
    struct iovec parts[FLY_ARRAY_COUNT(requests)];
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = FLY_ARRAY_COUNT(parts)};
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);

    /* a request without a name would delete all tables */
    netlink_put(&requests[1], NFTA_TABLE_NAME, u->name, strlen(u->name) + 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(requests); i++) {
        parts[i] = (struct iovec){&requests[i], requests[i].head.nlmsg_len};
    }
    if (fd >= 0) {
        (void)sendmsg(fd, &message, 0);
        (void)close(fd);
    }
}

/* The first attribute of a table, a chain and a rule is the table's name. */
static bool concerns(const struct uplink *u, const uint8_t *message, size_t size)
{
    const size_t name_at = NLMSG_SPACE(sizeof(struct nfgenmsg)) + sizeof(struct nlattr);
    const size_t name_size = strlen(u->name) + 1;

    return size >= name_at + name_size && message[sizeof(struct nlmsghdr)] == NFPROTO_IPV4 &&
           memcmp(message + name_at, u->name, name_size) == 0;
}

/* Loading the table ends with a new rule. Any other last change has damaged the table. */
bool host_table_read_events(const struct uplink *u, int fd, bool intact)
{
    uint8_t events[8192];
    struct nlmsghdr head;
    bool lost = false;
    ssize_t size = 0;

    while ((size = recv(fd, events, sizeof events, 0)) > 0 || (size < 0 && errno == ENOBUFS)) {
        lost = lost || size < 0;
        for (ssize_t at = 0; size - at >= (ssize_t)sizeof head; at += NLMSG_ALIGN(head.nlmsg_len)) {
            memcpy(&head, events + at, sizeof head);
            if (head.nlmsg_len < sizeof head || head.nlmsg_len > (size_t)(size - at)) {
                break;
            }
            if (concerns(u, events + at, head.nlmsg_len)) {
                intact = head.nlmsg_type == NFTABLES(NFT_MSG_NEWRULE);
            }
        }
    }
    return intact && !lost;
}
