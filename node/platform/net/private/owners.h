/*
 * owners - which replica has each address of the private network. Pure, but for the heap.
 *
 * If two replicas have the same address, the older one owns it, and the other's host replaces that
 * one. A VM whose process no record has named may not be routed, so it displaces no replica. A
 * replica that has left the node's table of VMs stays here for OWNERS_LINGER_MS, because it
 * may still be finishing its requests.
 */
#ifndef FLY_NODE_NET_PRIVATE_OWNERS_H
#define FLY_NODE_NET_PRIVATE_OWNERS_H

#include "node/platform/net/tunnel/view.h"

enum { OWNERS_LINGER_MS = 300000 };

struct address_owner {
    uint32_t address;
    struct named_vm vm;
    /* As a record last had it, because a replica outlives its release; "": unknown. */
    char process[FLY_NAME_SIZE];
    bool service;    /* likewise */
    int64_t gone_ms; /* since when it lingers; 0: it does not */
};

/* Initially all zero. */
struct owners {
    struct address_owner *list; /* by address */
    size_t count;
};

/* Returns whether a replica of the slice `tag` has the address of an older one. */
bool owners_update(struct owners *owners, const struct tunnel_view *view, uint32_t tag,
                   int64_t now_ms);
/* NULL: nobody has the address. */
const struct address_owner *owners_find(const struct owners *owners, uint32_t address);
/* Whether the VM's address belongs to an older replica. */
bool owners_outrank(const struct owners *owners, const struct names *names, uint64_t vm);
void owners_fini(struct owners *owners);

#endif
