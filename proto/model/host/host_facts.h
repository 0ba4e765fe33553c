/*
 * host_facts - what a machine is that its node stands on: fly.v1.Host as plain C. Pure.
 */
#ifndef FLY_PROTO_MODEL_HOST_HOST_FACTS_H
#define FLY_PROTO_MODEL_HOST_HOST_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/edge.pb-c.h"
#include "proto/model/builder.h"
#include "proto/model/placement.h"

enum { HOST_FACTS_MAX = 256, HOST_RUNTIMES_MAX = 8 }; /* hosts that a node asks */

struct host_runtime {
    char name[16];
    char version[24];
};

/* As in fly.v1.Host. */
struct host_network {
    char fault[160];
    char overlap[24];
    bool nat;
    char nat_obstacle[160];
    char nat_fix[400];
    char carrier_fault[96];
    char proxy_obstacle[80];
};

struct host_facts {
    uint32_t slice;              /* tag */
    char machine[FLY_NAME_SIZE]; /* its name there */
    char arch[FLY_ARCH_SIZE];
    char model[64];
    uint32_t cores;
    double load;
    uint64_t memory_bytes;
    uint64_t memory_free_bytes;
    uint64_t uptime_s;
    uint32_t millicores_free; /* that no VM has reserved */
    uint64_t disk_bytes;      /* 0: unknown */
    uint64_t disk_free_bytes;
    Fly__V1__HostDiskSpace disk_space;
    struct host_network network;
    char builder[BUILDER_SETTING_SIZE];
    char buildah[24];
    uint32_t runtime_count;
    struct host_runtime runtimes[HOST_RUNTIMES_MAX];
    char firewall[12];
    char variant[8];
    char address[64]; /* where its VMs answer; the asking node fills this in from gossip */
};

/* The longest fly.v1.Host of these facts, packed. */
enum {
    HOST_BYTES_MAX = (2 + FLY_ARCH_SIZE) + (2 + 64) + 6 + 9 + 3 * 11 + 2 * 12 + 12 + 7 * 4 +
                     sizeof(struct host_network) + (4 + BUILDER_SETTING_SIZE) + (3 + 24) +
                     HOST_RUNTIMES_MAX * (2 + (2 + 16) + (2 + 24)) + (3 + 12) + (4 + 8),
};

struct host_message {
    Fly__V1__Host pb;
    Fly__V1__HostRuntime runtimes[HOST_RUNTIMES_MAX];
    Fly__V1__HostRuntime *pointers[HOST_RUNTIMES_MAX];
};

/* Borrows all texts of `facts`. */
void host_facts_fill(struct host_message *message, const struct host_facts *facts);
/* All but slice and machine. What is too long is cut, and what is too much left out. */
void host_facts_read(const Fly__V1__Host *pb, struct host_facts *out);
/* The version of a runtime; NULL: the host has none of that name. */
const char *host_facts_runtime(const struct host_facts *facts, const char *name);
/* The facts of a machine; NULL: there are none. */
const struct host_facts *host_facts_find(const struct host_facts *all, uint32_t count,
                                         uint32_t slice, const char *machine);

#endif
