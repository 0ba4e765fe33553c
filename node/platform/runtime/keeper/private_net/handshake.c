#include "node/platform/runtime/keeper/private_net/handshake.h"

#include <linux/filter.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/private_net/syn.h"
#include "proto/base/check.h"

enum {
    PENDING_MAX = 1024, /* further connections are accepted before their target is asked */
    BATCH_MAX = 64,
    BUFFER = 2 << 20,
    ACCEPT_MS = 2000, /* a caller that is not accepted by then has given up */
    SYN_AND_ACK = 0x12,
    SYN_ONLY = 0x02,
};

struct handshake {
    struct fly_list link;
    struct handshakes *all;
    struct syn syn;
    struct dial dial;
    int target; /* -1: it has not answered yet */
    struct loop_timer expiry;
};

static void end(struct handshake *h)
{
    dial_drop(&h->dial);
    loop_unset(&h->expiry);
    if (h->target >= 0) {
        (void)close(h->target);
    }
    fly_list_drop(&h->link);
    h->all->count--;
    free(h);
}

static void answer(const struct handshakes *all, const struct syn *syn, bool admitted)
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(admitted ? syn->to : syn->from)};
    uint8_t packet[SYN_PACKET_MAX];
    const size_t size = (admitted ? syn_encode_admitted : syn_encode_refusal)(syn, packet);

    (void)sendto(*all->raw, packet, size, MSG_DONTWAIT, (const struct sockaddr *)&to, sizeof to);
}

static void on_expiry(struct loop_timer *timer)
{
    end(FLY_CONTAINER(timer, struct handshake, expiry));
}

static void on_dialled(struct dial *dial, int fd, int error)
{
    struct handshake *h = FLY_CONTAINER(dial, struct handshake, dial);

    h->target = fd;
    answer(h->all, &h->syn, error == 0);
    if (error == 0) {
        loop_set(h->all->asker->loop, &h->expiry, ACCEPT_MS);
    } else {
        end(h);
    }
}

static struct handshake *find(const struct handshakes *all, const struct syn *syn)
{
    for (struct fly_list *at = all->pending.next; at != &all->pending; at = at->next) {
        struct handshake *h = FLY_CONTAINER(at, struct handshake, link);
        if (h->syn.from_port == syn->from_port && h->syn.from == syn->from &&
            h->syn.to_port == syn->to_port && h->syn.to == syn->to) {
            return h;
        }
    }
    return NULL;
}

static void take_opening(struct handshakes *all, const struct syn *syn)
{
    const int index = link_names_at(&all->asker->names, syn->to);
    struct handshake *h = find(all, syn);

    if (h != NULL) { /* the caller repeats itself */
        h->syn = *syn;
        if (h->target >= 0) {
            answer(all, syn, true);
        }
        return;
    }
    h = index >= 0 && all->count < PENDING_MAX ? calloc(1, sizeof *h) : NULL;
    if (h == NULL) {
        answer(all, syn, index >= 0 || syn->to == LINK_NAME_SERVER);
        return;
    }
    *h = (struct handshake){
        .all = all, .syn = *syn, .dial.done = on_dialled, .target = -1, .expiry.due = on_expiry};
    fly_list_append(&all->pending, &h->link);
    all->count++;
    link_ask_tcp(all->asker, &h->dial, index, syn->to_port);
}

static void on_openings(struct loop_watch *watch, uint32_t events)
{
    struct handshakes *all = FLY_CONTAINER(watch, struct handshakes, openings);
    uint8_t packet[2 * SYN_PACKET_MAX];
    struct syn syn;
    ssize_t size = 0;

    (void)events;
    for (int i = 0; i < BATCH_MAX && (size = recv(watch->fd, packet, sizeof packet, 0)) > 0; i++) {
        if (syn_decode((struct fly_bytes){packet, (size_t)size}, &syn)) {
            take_opening(all, &syn);
        }
    }
}

void handshakes_init(struct handshakes *all)
{
    all->openings = (struct loop_watch){.fd = -1, .ready = on_openings};
    fly_list_init(&all->pending);
    all->count = 0;
}

static bool attach(int fd, struct sock_filter *code, size_t count)
{
    const struct sock_fprog program = {.len = (unsigned short)count, .filter = code};

    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0;
}

bool handshakes_open(struct handshakes *all, const struct inside *inside, int listener)
{
    /* A raw socket's filter sees the IP header. It keeps unmarked openings to steered addresses. */
    struct sock_filter openings[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 16),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, LINK_NAME_SERVER, 2, 0),
        BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, LINK_FIRST_ADDRESS),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, LINK_NAMES_MAX, 7, 0),
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 13),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, SYN_AND_ACK),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYN_ONLY, 0, 3),
        BPF_STMT(BPF_LD | BPF_H | BPF_IND, 18),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYN_ADMITTED, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    /* A TCP socket's filter sees the TCP header. It drops unmarked openings. */
    struct sock_filter others[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 13),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, SYN_AND_ACK),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYN_ONLY, 0, 2),
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 18),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYN_ADMITTED, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const int fd = inside_socket(inside, AF_INET, SOCK_RAW, IPPROTO_TCP);
    const int room = BUFFER;

    if (fd < 0 || !loop_watch(all->asker->loop, &all->openings, fd, EPOLLIN)) {
        return false;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room);
    if (attach(fd, openings, FLY_ARRAY_COUNT(openings)) &&
        attach(listener, others, FLY_ARRAY_COUNT(others))) {
        return true;
    }
    loop_close(all->asker->loop, &all->openings);
    return false;
}

int handshakes_take(struct handshakes *all, int caller)
{
    struct sockaddr_in from = {.sin_port = 0};
    struct sockaddr_in to = {.sin_port = 0};
    socklen_t size = sizeof from;

    if (all->count == 0) {
        return -1;
    }
    (void)getpeername(caller, (struct sockaddr *)&from, &size);
    (void)getsockname(caller, (struct sockaddr *)&to, &size);
    struct handshake *h = find(all, &(struct syn){.from = ntohl(from.sin_addr.s_addr),
                                                  .to = ntohl(to.sin_addr.s_addr),
                                                  .from_port = ntohs(from.sin_port),
                                                  .to_port = ntohs(to.sin_port)});
    const int target = h != NULL ? h->target : -1;
    if (target >= 0) {
        h->target = -1;
        end(h);
    }
    return target;
}

void handshakes_shut(struct handshakes *all)
{
    loop_close(all->asker->loop, &all->openings);
    for (struct fly_list *at = all->pending.next, *next; at != &all->pending; at = next) {
        next = at->next;
        end(FLY_CONTAINER(at, struct handshake, link));
    }
}
