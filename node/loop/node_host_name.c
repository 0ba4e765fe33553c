/* node_host_name - finds out whether a new host's machine can have the name of its node. */
#include "node/loop/node_parts.h"

enum { WAIT_MS = 5000 };

static bool is_forgotten(const struct node *n, uint32_t tag)
{
    bool forgotten = false;

    return seen_find(n->seen, tag, NULL, NULL, &forgotten) && forgotten;
}

static bool knows_machines(const struct node *n, uint32_t tag)
{
    struct catalog_slice_state state;

    return is_forgotten(n, tag) || (catalog_slice_read(n->catalog, tag, &state) &&
                                    state.stale_ms != INT64_MAX && !state.changing);
}

/* Node names are unique, so the name can only be taken by the first node's machine, which has its
 * host name, or by a row of an inventory. A row in a slice that is away counts as a duplicate when
 * that slice returns. */
static bool knows_all_names(const struct node *n)
{
    for (uint32_t i = 0; i < n->directory.slice_count; i++) {
        const uint32_t tag = n->directory.slices[i].tag;
        const struct gossip_member *owner = directory_owner(&n->directory, tag);
        if (tag != n->tag && owner != NULL && directory_serves(owner) && !knows_machines(n, tag)) {
            return false;
        }
    }
    return knows_machines(n, n->identity.record.root_tag);
}

bool node_settle_host_name(struct node *n, int64_t now_ms)
{
    uint32_t slice = 0;

    if (n->run == NULL || n->gossip == NULL || n->inventory.host == 0 ||
        n->tag == n->identity.record.root_tag) {
        return true;
    }
    if (knows_all_names(n)) {
        n->inventory.node_name_is_free =
            catalog_machine_slices(n->catalog, n->name, &slice, 1) == 0;
        return true;
    }
    if (n->host_name_until_ms == 0) {
        n->host_name_until_ms = now_ms + WAIT_MS;
    }
    /* A host that has a name keeps it, and must not wait. */
    return slice_totals(owner_state(host_owner(n->host)))->machines > 0 ||
           now_ms >= n->host_name_until_ms;
}
