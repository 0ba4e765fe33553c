#include "proto/model/ports/subnet.h"

#include <stdio.h>

#include "proto/model/vmid.h"

/* Each host walks through the addresses with its own stride, so that two hosts which meet at one
 * address do not meet again at the next. */
uint32_t private_address(uint64_t vm)
{
    const uint64_t mixed = vmid_tag(vm) * UINT64_C(0x9e3779b97f4a7c15);
    const uint64_t start = (mixed >> 40) % PRIVATE_REPLICAS;
    const uint64_t stride = 1 + (mixed >> 16 & 0xffffff) % (PRIVATE_REPLICAS - 1);

    return PRIVATE_SUBNET + PRIVATE_REPLICAS_FIRST +
           (uint32_t)((start + stride * vmid_number(vm)) % PRIVATE_REPLICAS);
}

const char *private_format(uint32_t address, char out[static PRIVATE_TEXT_SIZE])
{
    (void)snprintf(out, PRIVATE_TEXT_SIZE, "%u.%u.%u.%u", address >> 24, address >> 16 & 0xff,
                   address >> 8 & 0xff, address & 0xff);
    return out;
}
