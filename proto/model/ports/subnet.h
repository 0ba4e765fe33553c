/*
 * subnet - the address of a replica in the private network. Pure.
 *
 * A replica's address follows from its VM's id, so every node knows it without asking. Two VMs
 * rarely get the same address; node/net/private/owners.h says which one keeps it. The formula is
 * part of the wire format.
 */
#ifndef FLY_PROTO_MODEL_PORTS_SUBNET_H
#define FLY_PROTO_MODEL_PORTS_SUBNET_H

#include "proto/base/private_subnet.h"

uint32_t private_address(uint64_t vm);
/* Returns `out`. */
const char *private_format(uint32_t address, char out[static PRIVATE_TEXT_SIZE]);

#endif
