/* node_host_name - finds out whether a new host's machine can have the name of its node. */
#include <string.h>

#include "node/loop/node_parts.h"

enum { WAIT_MS = 10000 };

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

/* A join accepts the name of a node that has not started yet, so both may be choosing now. */
static bool has_namesake(const struct node *n)
{
    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct credential *other = &n->directory.members[i].credential;
        if (other->slice_tag != 0 && other->slice_tag != n->tag &&
            !is_forgotten(n, other->slice_tag) && strcmp(other->name, n->name) == 0) {
            return true;
        }
    }
    return false;
}

/* A join also accepts the name of a stopped node, of which gossip tells a new node nothing. */
static bool has_absent_slice(const struct node *n)
{
    for (uint32_t i = 0; i < seen_count(n->seen); i++) {
        const uint32_t tag = seen_at(n->seen, i)->tag;
        if (tag != n->tag && directory_host(&n->directory, tag) == NULL &&
            !knows_machines(n, tag)) {
            return true;
        }
    }
    return false;
}

static bool has_heard_serving_slices(const struct node *n)
{
    for (uint32_t i = 0; i < n->directory.slice_count; i++) {
        const uint32_t tag = n->directory.slices[i].tag;
        const struct gossip_member *owner = directory_owner(&n->directory, tag);
        if (tag != n->tag && owner != NULL && directory_serves(owner) && !knows_machines(n, tag)) {
            return false;
        }
    }
    return streams_complete(n->streams) && knows_machines(n, router_key_home(n->router));
}

bool node_settle_host_name(struct node *n, int64_t now_ms)
{
    uint32_t slice = 0;

    if (n->run == NULL || n->gossip == NULL || n->inventory.host == 0 ||
        n->tag == n->identity.record.root_tag) {
        return true;
    }
    if (has_heard_serving_slices(n)) {
        n->inventory.node_name_is_free =
            !has_namesake(n) && !has_absent_slice(n) &&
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
