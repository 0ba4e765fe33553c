/* listing - Keys.List: the keys, who holds them, and the revoked nodes, as this node sees them. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/keys/change.h"
#include "node/cluster/peers/directory.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { GOSSIP_ID_BYTES = 8 };

struct key_rows {
    Fly__V1__ClusterKey messages[TRUST_KEYS_MAX];
    Fly__V1__ClusterKey *pointers[TRUST_KEYS_MAX];
    char ids[TRUST_KEYS_MAX][TOKEN_KID_SIZE];
};

struct node_row {
    Fly__V1__KeyNode node;
    Fly__V1__RevokedNode revoked;
    char id[NODE_ID_TEXT_SIZE];
    char name[NODE_NAME_SIZE];
};

void key_listing_id(enum trust_kind kind, const uint8_t key[static TRUST_KEY_SIZE],
                    char out[static TOKEN_KID_SIZE])
{
    uint8_t hash[crypto_generichash_BYTES];
    struct token_public_key issuer;

    if (kind == TRUST_TOKEN) {
        memcpy(issuer.bytes, key, sizeof issuer.bytes);
        (void)fly_copy_string(out, TOKEN_KID_SIZE, token_key_id_of(&issuer).text);
    } else {
        (void)crypto_generichash(hash, sizeof hash, key, TRUST_KEY_SIZE, NULL, 0);
        fly_hex_encode(hash, GOSSIP_ID_BYTES, out);
    }
}

static size_t fill_keys(const struct trust *t, enum trust_kind kind, const uint8_t *founding,
                        int64_t founded_ms, struct key_rows *rows)
{
    const struct trust_series *series = &t->series[kind];
    const struct trust_key *active = trust_active(t, kind);
    const size_t count = active != NULL ? series->count : 1;

    for (size_t i = 0; i < count; i++) {
        const struct trust_key *key = active != NULL ? &series->keys[i] : NULL;
        Fly__V1__ClusterKey *m = rows->pointers[i] = &rows->messages[i];
        fly__v1__cluster_key__init(m);
        key_listing_id(kind, key != NULL ? key->bytes : founding, rows->ids[i]);
        m->id = rows->ids[i];
        m->state = (char *)(key == active ? "active" : key < active ? "staged" : "previous");
        m->created_at_ms = key != NULL && key->epoch != 0 ? key->epoch : founded_ms;
        m->exposed = trust_exposed(t, kind, key);
    }
    return count;
}

static Fly__V1__KeyNode *fill_node(const struct gossip_member *m, uint32_t digest,
                                   struct node_row *row)
{
    Fly__V1__KeyNode *node = &row->node;

    fly__v1__key_node__init(node);
    node_id_format(&m->credential.id, row->id);
    node->id = row->id;
    node->name = (char *)m->credential.name;
    node->alive = m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;
    node->serving = directory_serves(m);
    node->outdated = m->meta.keys.trust == 0;
    node->current = m->meta.keys.trust == digest;
    node->admits = (m->credential.roles & NODE_ROLE_ADMIT) != 0;
    node->has_token_key = (m->meta.keys.held & KEYS_HELD_TOKEN) != 0;
    node->has_ca_key = (m->meta.keys.held & KEYS_HELD_CA) != 0;
    return node;
}

static Fly__V1__RevokedNode *fill_revoked(const struct trust_node *from, struct node_row *row)
{
    Fly__V1__RevokedNode *node = &row->revoked;

    fly__v1__revoked_node__init(node);
    node_id_format(&from->id, row->id);
    memcpy(row->name, from->name, sizeof row->name);
    node->id = row->id;
    node->name = row->name;
    node->revoked_at_ms = from->revoked_ms;
    node->held_keys = (from->flags & TRUST_HELD_KEYS) != 0;
    return node;
}

static int by_name(const void *x, const void *y)
{
    return strcmp((*(Fly__V1__KeyNode *const *)x)->name, (*(Fly__V1__KeyNode *const *)y)->name);
}

void key_listing_reply(struct key_store *store, int64_t founded_ms,
                       const struct gossip_member *members, uint32_t count, struct rpc_call *call)
{
    Fly__V1__ListKeysReply reply = FLY__V1__LIST_KEYS_REPLY__INIT;
    struct key_rows keys[TRUST_KINDS];
    struct key_view view;
    const struct trust *t = key_store_read_view(store, &view);
    struct node_row *rows = calloc(count + t->node_count + 1, sizeof *rows);

    reply.nodes = calloc(count + 1, sizeof(void *));
    reply.revoked = calloc(t->node_count + 1, sizeof(void *));
    FLY_CHECK(rows != NULL && reply.nodes != NULL && reply.revoked != NULL);
    reply.gossip_keys = keys[TRUST_GOSSIP].pointers;
    reply.n_gossip_keys =
        fill_keys(t, TRUST_GOSSIP, view.group.keys[0], founded_ms, &keys[TRUST_GOSSIP]);
    reply.token_keys = keys[TRUST_TOKEN].pointers;
    reply.n_token_keys =
        fill_keys(t, TRUST_TOKEN, view.active_issuer.bytes, founded_ms, &keys[TRUST_TOKEN]);
    for (uint32_t i = 0; i < count; i++) {
        if (!trust_is_revoked(t, &members[i].credential.id)) {
            reply.nodes[reply.n_nodes++] = fill_node(&members[i], view.digests.trust, &rows[i]);
        }
    }
    for (uint32_t i = 0; i < t->node_count; i++) {
        if ((t->nodes[i].flags & TRUST_REVOKED) != 0) {
            reply.revoked[reply.n_revoked++] = fill_revoked(&t->nodes[i], &rows[count + i]);
        }
    }
    key_store_read_end(store);
    sodium_memzero(&view, sizeof view);
    qsort(reply.nodes, reply.n_nodes, sizeof(void *), by_name);
    rpc_call_reply(call, &reply.base);
    free(reply.nodes);
    free(reply.revoked);
    free(rows);
}
