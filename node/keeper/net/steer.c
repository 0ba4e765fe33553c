#include "node/keeper/net/steer.h"

#include <arpa/inet.h>
#include <linux/bpf.h>
#include <netinet/in.h>
#include <stddef.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/check.h"

enum { KEY = -4 }; /* where the key of the map's only place lies on the program's stack */

static int bpf(enum bpf_cmd command, union bpf_attr *attributes)
{
    return (int)syscall(SYS_bpf, command, attributes, sizeof *attributes);
}

/* A map is how a program gets at a socket. -1: errno. */
static int make_map(int listener)
{
    union bpf_attr make = {.map_type = BPF_MAP_TYPE_SOCKMAP,
                           .key_size = sizeof(uint32_t),
                           .value_size = sizeof(uint64_t),
                           .max_entries = 1};
    uint32_t key = 0;
    uint64_t value = (uint64_t)listener;
    int map = bpf(BPF_MAP_CREATE, &make);
    union bpf_attr put = {
        .map_fd = (uint32_t)map, .key = (uintptr_t)&key, .value = (uintptr_t)&value};

    if (map >= 0 && bpf(BPF_MAP_UPDATE_ELEM, &put) != 0) {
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
static int load_program(int map, uint32_t network)
{
    /* what is not for the listener goes on to whoever listens */
    const struct bpf_insn program[] = {
        COPY(BPF_REG_6, BPF_REG_1),
        LOAD(BPF_REG_2, protocol),
        JUMP(BPF_JNE, BPF_REG_2, IPPROTO_TCP, 17),
        LOAD(BPF_REG_2, local_ip4),
        {.code = BPF_ALU | BPF_AND | BPF_K, .dst_reg = BPF_REG_2, .imm = (int)htonl(0xffffff00)},
        JUMP(BPF_JNE, BPF_REG_2, (int)htonl(network), 14),
        {.code = BPF_ST | BPF_MEM | BPF_W, .dst_reg = BPF_REG_10, .off = KEY, .imm = 0},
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

int steer_begin(int space, int listener, uint32_t network)
{
    int map = make_map(listener);
    int program = map >= 0 ? load_program(map, network) : -1;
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
