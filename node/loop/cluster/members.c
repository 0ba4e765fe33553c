/* members - passes the changes that gossip reports on to the rest of the node. */
#include <string.h>

#include "node/cluster/managed_etcd/dispute.h"
#include "node/cluster/peers/hearsay.h"
#include "node/loop/cluster/parts.h"
#include "node/loop/node_fallback.h"
#include "node/server/handler.h"
#include "proto/base/log.h"

/* Once for each generation of it. */
static void tell_foreign(const struct gossip_member *m, const struct gossip_member *was)
{
    char slice[SLICE_TEXT_SIZE];

    if (m->foreign_slice != 0 &&
        (was == NULL || was->foreign_slice == 0 || was->generation != m->generation)) {
        slice_format(m->foreign_slice, slice);
        fly_log_warn("member.foreign_slice", F_STR("node", m->credential.name),
                     F_STR("slice", slice),
                     F_STR("effect", "none: the slice belongs to another node"),
                     F_STR("hint", "the node's key may be stolen: stop that node"));
    }
}

static void note_change(struct node *n, const struct gossip_member *m)
{
    struct peers_address address = {.port = m->meta.address.port};
    char text[DIRECTORY_URL_SIZE];
    char id[NODE_ID_TEXT_SIZE];

    memcpy(address.ip, m->meta.address.ip, sizeof address.ip);
    if (m->state == GOSSIP_ALIVE) {
        (void)peers_note(n->peers, &m->credential.id, m->credential.name, &address);
        forgotten_drop(&n->forgotten_members, &m->credential.id);
    }
    const struct gossip_member *was = directory_member(&n->directory, &m->credential.id);
    tell_foreign(m, was);
    if (was != NULL && was->state == m->state && was->generation == m->generation) {
        return;
    }
    directory_gossip_text(m, text);
    node_id_format(&m->credential.id, id);
    fly_log_info("member", F_STR("node", m->credential.name),
                 F_STR("state", directory_state_name(m->state)), F_STR("address", text),
                 F_STR("id", id));
    if (m->state == GOSSIP_ALIVE && strcmp(m->credential.name, n->name) == 0) {
        fly_log_warn("node.name_shared", F_STR("node", n->name), F_STR("other", text),
                     F_STR("id", id),
                     F_STR("hint", "remove one of the two nodes, and join it with another --name"));
    }
}

void node_members(struct node *n, struct owner_now now)
{
    static struct gossip_member fresh[DIRECTORY_MEMBERS_MAX];

    bool settled = atomic_load(&n->settled); /* before the look that tells what was settled */
    atomic_store(&n->members_posted, false);
    uint32_t count = gossip_thread_members(n->gossip, fresh, DIRECTORY_MEMBERS_MAX);
    count = count < DIRECTORY_MEMBERS_MAX ? count : DIRECTORY_MEMBERS_MAX;
    node_version_review(n, fresh, count);
    dispute_separate(&n->directory, fresh, count);
    for (uint32_t i = 0; i < count; i++) {
        if (!fresh[i].self) {
            note_change(n, &fresh[i]);
        }
    }
    memcpy(n->directory.members, fresh, count * sizeof fresh[0]);
    directory_update(&n->directory, count);
    links_update(n->links, &n->directory);
    node_fallback_review(n, now.boot_ms);
    key_sync_wake(n->keys.sync);
    streams_update(n->streams, now.boot_ms);
    router_members(n->router, now);
    node_standing_members(n, now);
    node_dash_members(n, now);
    PLATFORM_CALL(n->hooks, members_changed, n);
    if (settled) {
        streams_ask_others(n->streams, now.boot_ms);
        if (n->await_until_ms == 0) {
            n->await_until_ms = now.boot_ms + HEARSAY_WAIT_MS;
        }
    }
    n->look_ms = now.boot_ms;
}
