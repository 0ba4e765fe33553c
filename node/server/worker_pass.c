#include "node/server/worker_pass.h"

#include <sodium.h>
#include <string.h>

#include "node/server/handler.h"

#define PASS_DOMAIN "flylight-worker-pass-1"

struct statement {
    uint8_t token_hash[crypto_generichash_BYTES];
    uint8_t expires_ms[8]; /* little-endian */
};

static struct statement statement_for(const char *token, int64_t expires_ms)
{
    struct statement s;

    (void)crypto_generichash(s.token_hash, sizeof s.token_hash, (const uint8_t *)token,
                             strlen(token), NULL, 0);
    for (size_t i = 0; i < sizeof s.expires_ms; i++) {
        s.expires_ms[i] = (uint8_t)((uint64_t)expires_ms >> (8 * i));
    }
    return s;
}

Fly__V1__WorkerPass *worker_pass_sign(const struct front *f, const char *token, int64_t life_ms,
                                      struct pool *pool)
{
    const struct identity *identity = f->config.identity;
    Fly__V1__WorkerPass *pass = pool_message(pool, &fly__v1__worker_pass__descriptor);

    pass->expires_ms = front_wall_ms(f, host_now()) + life_ms;
    pass->node = (ProtobufCBinaryData){NODE_ID_SIZE, pool_take(pool, 1, NODE_ID_SIZE)};
    memcpy(pass->node.data, identity->credential.id.bytes, NODE_ID_SIZE);
    pass->signature =
        (ProtobufCBinaryData){NODE_SIGNATURE_SIZE, pool_take(pool, 1, NODE_SIGNATURE_SIZE)};
    const struct statement s = statement_for(token, pass->expires_ms);
    node_sign(&identity->keys, PASS_DOMAIN, (struct fly_bytes){(const uint8_t *)&s, sizeof s},
              pass->signature.data);
    return pass;
}

/* Only edges and key holders start workers for users. NULL: it is no such member. */
static const uint8_t *key_of(const struct front *f, ProtobufCBinaryData node)
{
    struct node_id id;

    if (node.len != sizeof id.bytes) {
        return NULL;
    }
    memcpy(id.bytes, node.data, sizeof id.bytes);
    if (node_id_equal(&id, &f->config.identity->credential.id)) {
        return f->config.identity->keys.public_key;
    }
    const struct gossip_member *m = directory_member(f->config.directory, &id);
    return m != NULL && (m->credential.roles & (NODE_ROLE_EDGE | NODE_ROLE_ADMIT)) != 0
               ? m->credential.key
               : NULL;
}

bool worker_pass_admits(const struct front *f, const struct front_request *in,
                        const Fly__V1__WorkerPass *pass)
{
    const uint8_t *key = pass != NULL ? key_of(f, pass->node) : NULL;

    if (key != NULL && in->token != NULL && pass->signature.len == NODE_SIGNATURE_SIZE &&
        pass->expires_ms > front_wall_ms(f, in->now)) {
        const struct statement s = statement_for(in->token, pass->expires_ms);
        if (node_signed(key, PASS_DOMAIN, (struct fly_bytes){(const uint8_t *)&s, sizeof s},
                        pass->signature.data)) {
            return true;
        }
    }
    front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_NONE, false, NULL,
                    "only a worker that a node has started may call this method");
    return false;
}
