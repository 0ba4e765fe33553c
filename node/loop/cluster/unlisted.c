#include "node/loop/cluster/unlisted.h"

#include <stdlib.h>
#include <string.h>

#include "gossip/udp_address.h"
#include "node/cluster/keys/sync.h"
#include "node/loop/cluster/parts.h"

static const struct peers_member *find_missing(const struct node *n, const struct node_id *id)
{
    for (uint32_t i = 0; i < peers_count(n->peers); i++) {
        const struct peers_member *peer = peers_at(n->peers, i);
        if (node_id_equal(&peer->id, id) && peer->address_count > 0 &&
            missing_is(&n->forgotten_members, peer, &n->directory, n->keys.store)) {
            return peer;
        }
    }
    return NULL;
}

static bool is_taken(const struct directory *directory, const struct gossip_address *address)
{
    for (uint32_t i = 0; i < directory->member_count; i++) {
        if (udp_address_equal(&directory->members[i].meta.address, address)) {
            return true;
        }
    }
    return false;
}

void unlisted_collect(const struct node *n, struct unlisted *out)
{
    uint32_t count = 0;
    struct contact *contacts = contacts_copy(key_sync_contacts(n->keys.sync), &count);

    out->count = 0;
    for (uint32_t i = 0; i < count && out->count < UNLISTED_MAX; i++) {
        const struct contact *contact = &contacts[i];
        const struct peers_member *peer = find_missing(n, &contact->credential.id);
        if (peer == NULL) {
            continue;
        }
        struct gossip_member member = {
            .credential = contact->credential,
            .state = GOSSIP_DEAD,
            .meta = {.roles = contact->credential.roles,
                     .address.port = peer->addresses[0].port,
                     .rpc_port = node_url_port(contact->url),
                     .tls = strncmp(contact->url, "tls+", strlen("tls+")) == 0}};
        memcpy(member.meta.address.ip, peer->addresses[0].ip, sizeof member.meta.address.ip);
        if (!is_taken(&n->directory, &member.meta.address)) {
            out->members[out->count++] = member;
        }
    }
    free(contacts);
}

const struct gossip_member *unlisted_find(const struct unlisted *all, const struct node_id *id)
{
    for (size_t i = 0; i < all->count; i++) {
        if (node_id_equal(&all->members[i].credential.id, id)) {
            return &all->members[i];
        }
    }
    return NULL;
}
