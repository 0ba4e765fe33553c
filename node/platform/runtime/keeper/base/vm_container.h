/*
 * vm_container - the member "container" of vm.json: Docker's settings, after the agent has decided
 * about host access. Pure.
 *
 * The members are those of Container in common.proto, and all are optional. These differ:
 *
 *   "capabilities": ["CAP_CHOWN"]          the final set
 *   "ulimits": {"nofile": [1024, 4096]}    soft and hard
 *   "host_ids": true                       the VM has no user namespace
 *   "joins_network": true                  it runs in another service's network namespace
 *   "host_paths", "devices": [{"source": "/srv/a", "path": "/a", "read_only": false,
 *                              "mapped": true, "create": true, "harmless": false}]
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_VM_CONTAINER_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_VM_CONTAINER_H

#include <jansson.h>
#include <stdbool.h>

#include "proto/base/status.h"

/* The lists may be NULL. Everything lives in the JSON document. */
struct vm_container {
    bool given;
    bool pid1;
    bool read_only;
    bool no_new_privileges;
    bool tty;
    bool stdin_open;
    bool port_variable;
    bool privileged;
    bool host_network;
    bool joins_network;
    bool host_ids;
    const char *hostname;
    json_int_t shm_bytes;
    json_int_t pids_limit;
    uint32_t limit_millicores;
    const json_t *capabilities; /* NULL: the default */
    const json_t *groups;
    const json_t *tmpfs;
    const json_t *ulimits;
    const json_t *sysctls;
    const json_t *extra_hosts;
    const json_t *dns;
    const json_t *dns_search;
    const json_t *dns_options;
    const json_t *host_paths;
    const json_t *devices;
};

/* Whether the network belongs to the host or to another VM, so that the keeper leaves it alone. */
static inline bool vm_container_borrows_network(const struct vm_container *c)
{
    return c->host_network || c->joins_network;
}

/* With a NULL `json`, *out describes a VM without these settings. */
enum fly_status vm_container_unpack(json_t *json, struct vm_container *out,
                                    struct fly_error *error);

#endif
