#include "node/platform/runtime/keeper/net/upgrades.h"

#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/ethernet.h"
#include "proto/base/check.h"

enum {
    RING_SIZE = 65536,
    HEADERS_SIZE = 64, /* the longest IPv4 header, and the ports */
};

#define ANCILLARY(field) ((uint32_t)(SKF_AD_OFF + (field)))

/* Accepts an outgoing TCP segment whose data begins with "HTTP/1.x 101". */
static bool attach_filter(int fd)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, ANCILLARY(SKF_AD_PKTTYPE)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PACKET_OUTGOING, 0, 19),
        /* X becomes the size of the IP header, and A its protocol. */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, ANCILLARY(SKF_AD_PROTOCOL)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IP, 0, 3),
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct ip, ip_p)),
        BPF_STMT(BPF_JMP | BPF_JA, 3),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IPV6, 0, 13),
        BPF_STMT(BPF_LDX | BPF_IMM, sizeof(struct ip6_hdr)),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct ip6_hdr, ip6_nxt)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 10),
        /* X moves past the TCP header. */
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 12),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, 0xf0),
        BPF_STMT(BPF_ALU | BPF_RSH | BPF_K, 2),
        BPF_STMT(BPF_ALU | BPF_ADD | BPF_X, 0),
        BPF_STMT(BPF_MISC | BPF_TAX, 0),
        BPF_STMT(BPF_LD | BPF_W | BPF_IND, 8),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0x20313031 /* " 101" */, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_IND, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0x48545450 /* "HTTP" */, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, HEADERS_SIZE),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog program = {.len = FLY_ARRAY_COUNT(code), .filter = code};

    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0;
}

static struct inet_diag_req_v2 sender_of(const uint8_t packet[static HEADERS_SIZE])
{
    const bool ipv4 = packet[0] >> 4 == 4;
    const size_t size = ipv4 ? sizeof(struct in_addr) : sizeof(struct in6_addr);
    const uint8_t *addresses =
        packet + (ipv4 ? offsetof(struct ip, ip_src) : offsetof(struct ip6_hdr, ip6_src));
    const uint8_t *ports = packet + (ipv4 ? (size_t)(packet[0] & 0xf) * 4 : sizeof(struct ip6_hdr));
    struct inet_diag_req_v2 sender = {.sdiag_family = ipv4 ? AF_INET : AF_INET6,
                                      .sdiag_protocol = IPPROTO_TCP,
                                      .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};

    memcpy(sender.id.idiag_src, addresses, size);
    memcpy(sender.id.idiag_dst, addresses + size, size);
    memcpy(&sender.id.idiag_sport, ports, sizeof(uint16_t));
    memcpy(&sender.id.idiag_dport, ports + sizeof(uint16_t), sizeof(uint16_t));
    return sender;
}

/* A later connection may have the same addresses and ports, but has another cookie. */
static void on_packet(struct loop_watch *watch, uint32_t events)
{
    struct upgrades *u = FLY_CONTAINER(watch, struct upgrades_tap, packets)->upgrades;
    uint8_t packet[HEADERS_SIZE] = {0};
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
    } reply;

    (void)events;
    if (recv(watch->fd, packet, sizeof packet, MSG_DONTWAIT) <= 0) {
        return;
    }
    const struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                  .nlmsg_flags = NLM_F_REQUEST},
                 sender_of(packet)};
    u->cookies = u->cookies != NULL ? u->cookies : calloc(RING_SIZE, sizeof u->cookies[0]);
    if (u->cookies != NULL && send(u->diag, &request, sizeof request, MSG_DONTWAIT) > 0 &&
        recv(u->diag, &reply, sizeof reply, MSG_DONTWAIT) == (ssize_t)sizeof reply &&
        reply.head.nlmsg_type == SOCK_DIAG_BY_FAMILY) {
        u->cookies[u->count++ % RING_SIZE] = reply.body.id.idiag_cookie[0];
    }
}

/* Older kernels have one list of the packet sockets without a device, for all network namespaces.
 * Each such socket would slow down every packet of the host. */
static bool open_tap(struct upgrades_tap *tap, const struct inside *inside, const char *device)
{
    const int fd = inside_socket(inside, AF_PACKET, SOCK_DGRAM, 0); /* receives nothing yet */
    struct ifreq named = {.ifr_ifindex = 0};

    (void)snprintf(named.ifr_name, sizeof named.ifr_name, "%s", device);
    if (fd < 0 || !loop_watch(tap->upgrades->loop, &tap->packets, fd, EPOLLIN) ||
        ioctl(fd, SIOCGIFINDEX, &named) != 0 || !attach_filter(fd)) {
        return false;
    }
    const struct sockaddr_ll at = {.sll_family = AF_PACKET,
                                   .sll_protocol = htons(ETH_P_ALL),
                                   .sll_ifindex = named.ifr_ifindex};
    return bind(fd, (const struct sockaddr *)&at, sizeof at) == 0;
}

void upgrades_open(struct upgrades *u, struct loop *loop, const struct inside *inside)
{
    const struct upgrades_tap closed = {.upgrades = u, .packets = {.fd = -1, .ready = on_packet}};

    upgrades_close(u);
    if (inside->on_host) {
        return;
    }
    *u =
        (struct upgrades){.loop = loop,
                          .relayed = closed,
                          .routed = closed,
                          .diag = inside_socket(inside, AF_NETLINK, SOCK_DGRAM, NETLINK_SOCK_DIAG)};
    if (u->diag < 0 || !open_tap(&u->relayed, inside, "lo") ||
        (inside->address != 0 && !open_tap(&u->routed, inside, ETHERNET_DEVICE))) {
        upgrades_close(u);
    }
}

void upgrades_close(struct upgrades *u)
{
    if (u->loop == NULL) {
        return;
    }
    loop_close(u->loop, &u->relayed.packets);
    loop_close(u->loop, &u->routed.packets);
    if (u->diag >= 0) {
        (void)close(u->diag);
    }
    free(u->cookies);
    *u = (struct upgrades){.loop = NULL};
}

bool upgrades_include(const struct upgrades *u, const struct inet_diag_sockid *socket)
{
    for (uint64_t age = 1; age <= u->count && age <= RING_SIZE; age++) {
        if (u->cookies[(u->count - age) % RING_SIZE] == socket->idiag_cookie[0]) {
            return true;
        }
    }
    return false;
}
