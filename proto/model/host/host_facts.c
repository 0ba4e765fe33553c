#include "proto/model/host/host_facts.h"

#include <string.h>

#include "proto/base/bytes.h"

enum { LOAD_MAX = 1000000 };

void host_facts_fill(struct host_message *message, const struct host_facts *facts)
{
    message->pb = (Fly__V1__Host)FLY__V1__HOST__INIT;
    message->pb.arch = (char *)facts->arch;
    message->pb.variant = (char *)facts->variant;
    message->pb.model = (char *)facts->model;
    message->pb.cores = facts->cores;
    message->pb.load = facts->load;
    message->pb.memory_bytes = facts->memory_bytes;
    message->pb.memory_free_bytes = facts->memory_free_bytes;
    message->pb.uptime_s = facts->uptime_s;
    message->pb.millicores_free = facts->millicores_free;
    message->pb.disk_bytes = facts->disk_bytes;
    message->pb.disk_free_bytes = facts->disk_free_bytes;
    message->pb.disk_space = facts->disk_space;
    message->pb.network_fault = (char *)facts->network.fault;
    message->pb.subnet_overlap = (char *)facts->network.overlap;
    message->pb.nat = facts->network.nat;
    message->pb.nat_obstacle = (char *)facts->network.nat_obstacle;
    message->pb.nat_fix = (char *)facts->network.nat_fix;
    message->pb.carrier_fault = (char *)facts->network.carrier_fault;
    message->pb.proxy_obstacle = (char *)facts->network.proxy_obstacle;
    message->pb.builder = (char *)facts->builder;
    message->pb.buildah = (char *)facts->buildah;
    message->pb.firewall = (char *)facts->firewall;
    for (uint32_t i = 0; i < facts->runtime_count; i++) {
        message->runtimes[i] = (Fly__V1__HostRuntime)FLY__V1__HOST_RUNTIME__INIT;
        message->runtimes[i].name = (char *)facts->runtimes[i].name;
        message->runtimes[i].version = (char *)facts->runtimes[i].version;
        message->pointers[i] = &message->runtimes[i];
    }
    message->pb.n_runtimes = facts->runtime_count;
    message->pb.runtimes = message->pointers;
}

static void read_network(const Fly__V1__Host *pb, struct host_network *out)
{
    (void)fly_copy_string(out->fault, sizeof out->fault, pb->network_fault);
    (void)fly_copy_string(out->overlap, sizeof out->overlap, pb->subnet_overlap);
    out->nat = pb->nat;
    (void)fly_copy_string(out->nat_obstacle, sizeof out->nat_obstacle, pb->nat_obstacle);
    (void)fly_copy_string(out->nat_fix, sizeof out->nat_fix, pb->nat_fix);
    (void)fly_copy_string(out->carrier_fault, sizeof out->carrier_fault, pb->carrier_fault);
    (void)fly_copy_string(out->proxy_obstacle, sizeof out->proxy_obstacle, pb->proxy_obstacle);
}

void host_facts_read(const Fly__V1__Host *pb, struct host_facts *out)
{
    *out = (struct host_facts){.cores = pb->cores,
                               .load = pb->load >= 0 && pb->load <= LOAD_MAX ? pb->load : 0,
                               .memory_bytes = pb->memory_bytes,
                               .memory_free_bytes = pb->memory_free_bytes,
                               .uptime_s = pb->uptime_s,
                               .millicores_free = pb->millicores_free,
                               .disk_bytes = pb->disk_bytes,
                               .disk_free_bytes = pb->disk_free_bytes,
                               .disk_space = pb->disk_space};
    (void)fly_copy_string(out->arch, sizeof out->arch, pb->arch);
    (void)fly_copy_string(out->model, sizeof out->model, pb->model);
    (void)fly_copy_string(out->builder, sizeof out->builder, pb->builder);
    (void)fly_copy_string(out->buildah, sizeof out->buildah, pb->buildah);
    (void)fly_copy_string(out->firewall, sizeof out->firewall, pb->firewall);
    (void)fly_copy_string(out->variant, sizeof out->variant, pb->variant);
    read_network(pb, &out->network);
    for (size_t i = 0; i < pb->n_runtimes && i < HOST_RUNTIMES_MAX; i++) {
        struct host_runtime *to = &out->runtimes[out->runtime_count++];
        (void)fly_copy_string(to->name, sizeof to->name, pb->runtimes[i]->name);
        (void)fly_copy_string(to->version, sizeof to->version, pb->runtimes[i]->version);
    }
}

const char *host_facts_runtime(const struct host_facts *facts, const char *name)
{
    for (uint32_t i = 0; i < facts->runtime_count; i++) {
        if (strcmp(facts->runtimes[i].name, name) == 0) {
            return facts->runtimes[i].version;
        }
    }
    return NULL;
}

const struct host_facts *host_facts_find(const struct host_facts *all, uint32_t count,
                                         uint32_t slice, const char *machine)
{
    for (uint32_t i = 0; i < count; i++) {
        if (all[i].slice == slice && strcmp(all[i].machine, machine) == 0) {
            return &all[i];
        }
    }
    return NULL;
}
