/*
 * subnet - the address of a replica in the private network. Pure.
 *
 * A replica's address follows from its VM's id, so every node knows it without asking. Two VMs
 * rarely get the same address; node/platform/net/private/owners.h says which one keeps it. The
 * formula is part of the wire format.
 */
#ifndef FLY_PROTO_MODEL_PORTS_SUBNET_H
#define FLY_PROTO_MODEL_PORTS_SUBNET_H

#include "proto/base/private_subnet.h"

uint32_t private_address(uint64_t vm);
/* Returns `out`. */
const char *private_format(uint32_t address, char out[static PRIVATE_TEXT_SIZE]);

/* A set of addresses in the subnet. Initially all zero. */
struct private_set {
    uint8_t bits[(UINT16_MAX + 1) / 8];
};

static inline bool private_set_has(const struct private_set *set, uint32_t address)
{
    return (set->bits[(uint16_t)address / 8] & 1U << address % 8) != 0;
}

static inline void private_set_add(struct private_set *set, uint32_t address)
{
    set->bits[(uint16_t)address / 8] |= (uint8_t)(1U << address % 8);
}

#endif
