/*
 * vm_size - reads the values of --cores and --memory, and chooses what a shared replica reserves.
 *
 * Commands keep a size as `cores`, `memory_bytes` and `reserved`. In `reserved`, 0 millicores mean
 * a shared CPU, and 0 bytes mean that all the memory is reserved.
 */
#ifndef FLY_CLIENT_WORKLOAD_VM_SIZE_H
#define FLY_CLIENT_WORKLOAD_VM_SIZE_H

#include "fly/v1/common.pb-c.h"
#include "proto/base/reservation.h"

enum {
    VM_SIZE_LIMIT = 512000000,   /* the default memory limit of a program */
    VM_SIZE_RESERVED = 24000000, /* what a program with shared memory reserves */
    VM_SIZE_SITE_RESERVED = 4000000,
};

/* The reservation to send for a struct with the three members. */
#define VM_SIZE_RESERVATION(size)                                                                  \
    vm_size_reservation((size)->cores, (size)->memory_bytes, (size)->reserved)
/* The `reserved` of a protobuf message. */
#define VM_SIZE_RESERVED_OF(pb) vm_size_reserved(RESERVED_PB(pb), (pb)->memory_bytes)

struct reservation vm_size_reservation(uint32_t cores, uint64_t memory_bytes,
                                       struct reservation reserved);
struct reservation vm_size_reserved(struct reservation amount, uint64_t memory_bytes);

/* Reads "2", "0.25" or "shared". Calls command_usage otherwise. */
void vm_size_take_cores(const char *value, uint32_t *cores, struct reservation *reserved);
/* Reads "512MB", "shared:512MB" or "shared", which sets *memory_bytes to 0. Calls command_usage
 * otherwise. */
void vm_size_take_memory(const char *value, uint64_t *memory_bytes, struct reservation *reserved);
/* What a replica of this workload reserves if its memory is shared. */
uint64_t vm_size_shared_memory(const Fly__V1__Workload *w);

#endif
