#include "node/platform/runtime/keeper/net/arrivals.h"

#include <linux/filter.h>
#include <net/if_arp.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/localhost.h"
#include "proto/base/check.h"

enum { DESTINATION_AT = 16, TCP_FLAGS_AT = 13 };

static void stop(struct arrivals *a, bool used)
{
    loop_close(a->loop, &a->tcp);
    loop_close(a->loop, &a->udp);
    if (used) {
        gate_note_use(a->inside->gate);
    }
}

static void on_tcp(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    stop(FLY_CONTAINER(watch, struct arrivals, tcp), true);
}

static void on_udp(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    stop(FLY_CONTAINER(watch, struct arrivals, udp), true);
}

/* A raw socket gets a copy of each packet after the redirect of localhost.h. The filter drops those
 * from the VM itself, those for the keeper, and those that only open or refuse a connection. */
static bool watch_protocol(struct arrivals *a, struct loop_watch *watch, int protocol)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_HATYPE)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARPHRD_LOOPBACK, 6, 0),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, DESTINATION_AT),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, LOCALHOST_KEEPER, 4, protocol == IPPROTO_TCP ? 0 : 3),
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, TCP_FLAGS_AT),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_SYN | TH_RST, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, 1),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog filter = {FLY_ARRAY_COUNT(steps), steps};
    const int fd = inside_socket(a->inside, AF_INET, SOCK_RAW, protocol);

    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) != 0) {
        (void)close(fd);
        return false;
    }
    return fd >= 0 && loop_watch(a->loop, watch, fd, EPOLLIN);
}

void arrivals_init(struct arrivals *a, struct loop *loop, const struct inside *inside)
{
    *a = (struct arrivals){loop, inside, {.fd = -1, .ready = on_tcp}, {.fd = -1, .ready = on_udp}};
}

void arrivals_open(struct arrivals *a)
{
    if (!watch_protocol(a, &a->tcp, IPPROTO_TCP) || !watch_protocol(a, &a->udp, IPPROTO_UDP)) {
        stop(a, true);
    }
}

static bool has_packet(int fd)
{
    char byte = 0;

    return fd >= 0 && recv(fd, &byte, 1, 0) >= 0;
}

void arrivals_shut(struct arrivals *a)
{
    stop(a, has_packet(a->tcp.fd) || has_packet(a->udp.fd));
}
