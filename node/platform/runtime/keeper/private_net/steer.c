#include "node/platform/runtime/keeper/private_net/steer.h"

#include <arpa/inet.h>
#include <linux/bpf.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <stddef.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/private_net/link_names.h"
#include "proto/base/check.h"

enum { KEY = -4 }; /* where the map's key lies on the program's stack */

static int bpf(enum bpf_cmd command, union bpf_attr *attributes)
{
    return (int)syscall(SYS_bpf, command, attributes, sizeof *attributes);
}

static bool put_socket(int map, uint32_t protocol, int fd)
{
    const uint64_t value = (uint64_t)fd;
    union bpf_attr put = {
        .map_fd = (uint32_t)map, .key = (uintptr_t)&protocol, .value = (uintptr_t)&value};

    return bpf(BPF_MAP_UPDATE_ELEM, &put) == 0;
}

/* A map is how a program gets at a socket. Its key is the protocol's number. -1: errno. */
static int make_map(int listener, int udp)
{
    union bpf_attr make = {.map_type = BPF_MAP_TYPE_SOCKMAP,
                           .key_size = sizeof(uint32_t),
                           .value_size = sizeof(uint64_t),
                           .max_entries = IPPROTO_UDP + 1};
    const int map = bpf(BPF_MAP_CREATE, &make);

    if (map >= 0 &&
        !(put_socket(map, IPPROTO_TCP, listener) && put_socket(map, IPPROTO_UDP, udp))) {
        (void)close(map);
        return -1;
    }
    return map;
}

#define LOAD(to, member)                                                                           \
    {                                                                                              \
        .code = BPF_LDX | BPF_MEM | BPF_W, .dst_reg = (to), .src_reg = BPF_REG_6,                  \
        .off = offsetof(struct bpf_sk_lookup, member)                                              \
    }
#define COPY(to, from)                                                                             \
    {                                                                                              \
        .code = BPF_ALU64 | BPF_MOV | BPF_X, .dst_reg = (to), .src_reg = (from)                    \
    }
#define SET(to, value)                                                                             \
    {                                                                                              \
        .code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = (to), .imm = (value)                       \
    }
#define CALL(function)                                                                             \
    {                                                                                              \
        .code = BPF_JMP | BPF_CALL, .imm = (function)                                              \
    }
#define JUMP(when, reg, value, over)                                                               \
    {                                                                                              \
        .code = BPF_JMP | (when) | BPF_K, .dst_reg = (reg), .imm = (value), .off = (over)          \
    }

/* -1: errno */
static int load_program(int map)
{
    /* what is not for the listener goes on to whoever listens */
    const struct bpf_insn program[] = {
        COPY(BPF_REG_6, BPF_REG_1),
        LOAD(BPF_REG_2, local_ip4),
        {.code = BPF_ALU | BPF_END | BPF_TO_BE, .dst_reg = BPF_REG_2, .imm = 32}, /* ntohl */
        JUMP(BPF_JEQ, BPF_REG_2, LINK_NAME_SERVER, 2),
        {.code = BPF_ALU | BPF_SUB | BPF_K, .dst_reg = BPF_REG_2, .imm = LINK_FIRST_ADDRESS},
        JUMP(BPF_JGE, BPF_REG_2, LINK_NAMES_MAX, 15),
        LOAD(BPF_REG_2, protocol),
        {.code = BPF_STX | BPF_MEM | BPF_W,
         .dst_reg = BPF_REG_10,
         .src_reg = BPF_REG_2,
         .off = KEY},
        COPY(BPF_REG_2, BPF_REG_10),
        {.code = BPF_ALU64 | BPF_ADD | BPF_K, .dst_reg = BPF_REG_2, .imm = KEY},
        {.code = BPF_LD | BPF_DW | BPF_IMM,
         .dst_reg = BPF_REG_1,
         .src_reg = BPF_PSEUDO_MAP_FD,
         .imm = map},
        {.code = 0}, /* its second half */
        CALL(BPF_FUNC_map_lookup_elem),
        JUMP(BPF_JEQ, BPF_REG_0, 0, 7),
        COPY(BPF_REG_7, BPF_REG_0),
        COPY(BPF_REG_1, BPF_REG_6),
        COPY(BPF_REG_2, BPF_REG_7),
        SET(BPF_REG_3, 0),
        CALL(BPF_FUNC_sk_assign),
        COPY(BPF_REG_1, BPF_REG_7),
        CALL(BPF_FUNC_sk_release),
        SET(BPF_REG_0, SK_PASS),
        {.code = BPF_JMP | BPF_EXIT},
    };
    static const char license[] = "GPL";
    union bpf_attr load = {.prog_type = BPF_PROG_TYPE_SK_LOOKUP,
                           .expected_attach_type = BPF_SK_LOOKUP,
                           .insns = (uintptr_t)program,
                           .insn_cnt = FLY_ARRAY_COUNT(program),
                           .license = (uintptr_t)license};

    return bpf(BPF_PROG_LOAD, &load);
}

int steer_begin(int space, int listener, int udp)
{
    int map = make_map(listener, udp);
    int program = map >= 0 ? load_program(map) : -1;
    union bpf_attr attach = {.link_create = {.prog_fd = (uint32_t)program,
                                             .target_fd = (uint32_t)space,
                                             .attach_type = BPF_SK_LOOKUP}};
    int link = program >= 0 ? bpf(BPF_LINK_CREATE, &attach) : -1;

    /* the link holds both */
    if (map >= 0) {
        (void)close(map);
    }
    if (program >= 0) {
        (void)close(program);
    }
    return link;
}

bool steer_receive(int udp, uint8_t buffer[static DATAGRAM_MAX], struct datagram *out,
                   struct sockaddr_in *to)
{
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(sizeof *to)];
    } control;
    struct iovec part = {.iov_base = buffer, .iov_len = DATAGRAM_MAX};
    struct msghdr message = {.msg_name = &out->peer,
                             .msg_namelen = sizeof out->peer,
                             .msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control.space};
    const ssize_t size = recvmsg(udp, &message, MSG_DONTWAIT);
    const struct cmsghdr *head = size >= 0 ? CMSG_FIRSTHDR(&message) : NULL;

    if (head == NULL || head->cmsg_type != IP_ORIGDSTADDR) {
        return false;
    }
    memcpy(to, CMSG_DATA(head), sizeof *to);
    out->data = buffer;
    out->size = (size_t)size;
    return true;
}

void steer_reply(int raw, const struct sockaddr_in *from, const struct datagram *datagram)
{
    struct sockaddr_in to = datagram->peer.v4;
    /* The kernel fills in the IP header's length and checksum. UDP over IPv4 needs no checksum. */
    struct iphdr ip = {.version = IPVERSION,
                       .ihl = sizeof ip / 4,
                       .ttl = IPDEFTTL,
                       .protocol = IPPROTO_UDP,
                       .saddr = from->sin_addr.s_addr,
                       .daddr = to.sin_addr.s_addr};
    struct udphdr udp = {.source = from->sin_port,
                         .dest = to.sin_port,
                         .len = htons((uint16_t)(sizeof udp + datagram->size))};
    struct iovec parts[] = {
        {&ip, sizeof ip}, {&udp, sizeof udp}, {(void *)datagram->data, datagram->size}};
    const struct msghdr message = {.msg_name = &to,
                                   .msg_namelen = sizeof to,
                                   .msg_iov = parts,
                                   .msg_iovlen = FLY_ARRAY_COUNT(parts)};

    (void)sendmsg(raw, &message, MSG_DONTWAIT);
}
