/*
 * reservation - the part of a VM's size that its machine sets aside for it. Pure.
 *
 * A VM's size is a number of whole cores and a memory limit. By default the machine reserves all of
 * it. A partial reservation sets aside less:
 *
 *   millicores 0      the VM shares idle CPU time with others, with `cores` as its weight
 *   other millicores  the VM's CPU time is reserved and limited; `cores` is that number rounded up
 *   memory_bytes      up to the limit; a host that is short of memory kills a VM that uses more
 */
#ifndef FLY_PROTO_BASE_RESERVATION_H
#define FLY_PROTO_BASE_RESERVATION_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum { MILLICORES = 1000, MILLICORES_MIN = 10, CORES_TEXT_SIZE = 32, RESERVATION_TEXT_SIZE = 96 };

struct reservation {
    uint32_t millicores;
    uint64_t memory_bytes; /* 0: the whole size is reserved, and `millicores` is 0 too */
};

/* Protobuf messages with a size have the fields reserved_millicores and reserved_memory_bytes. */
#define RESERVATION_OF(pb)                                                                         \
    ((struct reservation){(pb)->reserved_millicores, (pb)->reserved_memory_bytes})
#define RESERVATION_SET(pb, r)                                                                     \
    ((pb)->reserved_millicores = (r).millicores, (pb)->reserved_memory_bytes = (r).memory_bytes)

/* What the machine sets aside for a struct with `cores`, `memory_bytes` and `reservation`, or for
 * a protobuf message. */
#define RESERVED(vm) reservation_amount((vm)->cores, (vm)->memory_bytes, (vm)->reservation)
#define RESERVED_PB(pb) reservation_amount((pb)->cores, (pb)->memory_bytes, RESERVATION_OF(pb))

static inline bool reservation_is_partial(struct reservation r)
{
    return r.memory_bytes != 0;
}

static inline bool reservation_shares_cpu(struct reservation r)
{
    return reservation_is_partial(r) && r.millicores == 0;
}

/* Saturates at UINT32_MAX millicores, which no machine has. */
static inline struct reservation reservation_amount(uint32_t cores, uint64_t memory_bytes,
                                                    struct reservation r)
{
    const uint32_t millicores = cores < UINT32_MAX / MILLICORES ? cores * MILLICORES : UINT32_MAX;

    return reservation_is_partial(r) ? r : (struct reservation){millicores, memory_bytes};
}

static inline uint64_t cores_rounded_up(uint64_t millicores)
{
    return millicores / MILLICORES + (millicores % MILLICORES != 0);
}

/* Whether the reservation is possible for a VM of this size. */
bool reservation_ok(uint32_t cores, uint64_t memory_bytes, struct reservation r);

/* A size in logs, snapshots and the agent's messages: cores u32, memory u64, and only if the top
 * bit of the cores is set, millicores u32 and memory u64. An impossible one fails the reader. */
void reservation_put_size(struct fly_writer *w, uint32_t cores, uint64_t memory_bytes,
                          struct reservation r);
void reservation_get_size(struct fly_reader *r, uint32_t *cores, uint64_t *memory_bytes,
                          struct reservation *out);

/* Reads "2" or "0.25": a positive number with at most three decimals, and at least 0.01. */
bool millicores_parse(const char *text, uint64_t *out);
/* Writes what a VM reserves, "0.25 cores and 512 MB" or without any CPU time "24 MB", and returns
 * `out`. */
const char *reservation_format(struct reservation amount, char out[static RESERVATION_TEXT_SIZE]);
/* Writes "2" or "0.25", and returns `out`. */
const char *millicores_format(uint64_t millicores, char out[static CORES_TEXT_SIZE]);

#endif
