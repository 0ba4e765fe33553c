/*
 * neighbors - finds the VMs of a private network on this host while the node is down.
 *
 * Each keeper stores what the node said of its VM in network.json, where other keepers read it:
 *
 *   {"owner":"ann","app":"shop","process":"worker","main":false,"processes":["web","worker"],
 *    "name":"shop","links":["db"]}
 *
 * "app" is the VM's own name if it belongs to no app. "main" says that "name" leads to it. A
 * Compose service also has "service" (service_names.h). Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_NEIGHBORS_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_NEIGHBORS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/private_net/link_names.h"

/* Initially all zero. */
struct neighbors {
    json_t *list; /* of the VMs that this one may reach, each with "id" */
    json_t *self;
    int64_t until_ms;
    uint32_t turn;
};

struct neighbor {
    char id[LINK_VM_ID_SIZE];
    bool stranger; /* it belongs to another user */
};

/* Adds the VM's name and links to the node's `identity`, and stores it. False: errno. */
bool neighbors_announce(const struct vm *vm, json_t *identity);
/* Takes turns among the running VMs that the name means, and prefers healthy ones. */
bool neighbors_choose(struct neighbors *neighbors, const struct link_names *names, const char *name,
                      struct neighbor *out);
/* Frees the list. The next choice reads the directories again. */
void neighbors_forget(struct neighbors *neighbors);

#endif
