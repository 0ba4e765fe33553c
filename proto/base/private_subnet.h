/*
 * private_subnet - the addresses of the private network: IPv4, in host byte order. Pure.
 *
 *   172.23.0.1                   the gateway, on every host
 *   172.23.0.2 to 172.23.31.255  the names of processes (App.addresses)
 *   172.23.32.0 and above        replicas
 */
#ifndef FLY_PROTO_BASE_PRIVATE_SUBNET_H
#define FLY_PROTO_BASE_PRIVATE_SUBNET_H

#include <stdbool.h>
#include <stdint.h>

#define PRIVATE_SUBNET UINT32_C(0xac170000)
#define PRIVATE_SUBNET_TEXT "172.23.0.0/16"
#define PRIVATE_GATEWAY (PRIVATE_SUBNET + 1)

enum {
    PRIVATE_SUBNET_BITS = 16,
    PRIVATE_NAMES_FIRST = 2, /* these two are offsets in the subnet */
    PRIVATE_REPLICAS_FIRST = 8192,
    PRIVATE_REPLICAS = 57331, /* a prime, so a host repeats no address within this many VMs */
    PRIVATE_TEXT_SIZE = 16,
};

static inline bool private_contains(uint32_t address)
{
    return (address ^ PRIVATE_SUBNET) >> (32 - PRIVATE_SUBNET_BITS) == 0;
}

#endif
