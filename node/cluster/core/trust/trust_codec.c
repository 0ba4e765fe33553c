/*
 * trust_codec - the one encoding of a trust state. Equal states have equal bytes.
 *
 *   version (1) ‖ closed (1) ‖ env key (32)
 *   ‖ 2 × { count (1) ‖ count × { key (32) ‖ epoch (8) ‖ active (8) ‖ revocations (4) ‖ phase (1)
 *                                 ‖ seal id (1) } }
 *   ‖ count (4) ‖ count × { id (16) ‖ flags (1) ‖ promoted (8) ‖ revoked (8) ‖ name (1 + n) }
 */
#include <sodium.h>

#include "node/cluster/core/trust/trust.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { VERSION = 1, FLAGS_ALL = TRUST_LISTED | TRUST_REVOKED | TRUST_HELD_KEYS };

#define TIME_MAX_MS (INT64_MAX / 4)

int trust_key_order(const struct trust_key *a, const struct trust_key *b)
{
    if (a->epoch != b->epoch) {
        return a->epoch > b->epoch ? -1 : 1;
    }
    return memcmp(a->bytes, b->bytes, sizeof a->bytes);
}

static void put_series(struct fly_writer *w, const struct trust_series *s)
{
    fly_put_u8(w, (uint8_t)s->count);
    for (uint32_t i = 0; i < s->count; i++) {
        const struct trust_key *key = &s->keys[i];
        fly_put_bytes(w, key->bytes, sizeof key->bytes);
        fly_put_u64(w, (uint64_t)key->epoch);
        fly_put_u64(w, (uint64_t)key->active_ms);
        fly_put_u32(w, key->revocations);
        fly_put_u8(w, key->phase);
        fly_put_u8(w, key->seal_id);
    }
}

size_t trust_encode(const struct trust *t, uint8_t out[static TRUST_BYTES_MAX])
{
    struct fly_writer w = fly_writer_over(out, TRUST_BYTES_MAX);

    fly_put_u8(&w, VERSION);
    fly_put_u8(&w, t->closed);
    fly_put_bytes(&w, t->env_key, sizeof t->env_key);
    put_series(&w, &t->series[TRUST_GOSSIP]);
    put_series(&w, &t->series[TRUST_TOKEN]);
    fly_put_u32(&w, t->node_count);
    for (uint32_t i = 0; i < t->node_count; i++) {
        const struct trust_node *node = &t->nodes[i];
        fly_put_bytes(&w, node->id.bytes, sizeof node->id.bytes);
        fly_put_u8(&w, node->flags);
        fly_put_u64(&w, (uint64_t)node->promoted_ms);
        fly_put_u64(&w, (uint64_t)node->revoked_ms);
        fly_put_string8(&w, node->name);
    }
    FLY_CHECK(!w.failed);
    return w.size;
}

static int64_t get_time(struct fly_reader *r)
{
    const uint64_t value = fly_get_u64(r);

    r->failed = r->failed || value > TIME_MAX_MS;
    return r->failed ? 0 : (int64_t)value;
}

/* Whether the key may follow the `count` keys before it. */
static bool may_follow(const struct trust_key *keys, uint32_t count, const struct trust_key *key)
{
    for (uint32_t i = 0; i < count; i++) {
        if (keys[i].phase == TRUST_SOLE || trust_key_order(&keys[i], key) >= 0 ||
            memcmp(keys[i].bytes, key->bytes, sizeof key->bytes) == 0) {
            return false;
        }
    }
    return true;
}

static bool get_series(struct fly_reader *r, struct trust_series *s)
{
    *s = (struct trust_series){.count = fly_get_u8(r)};
    if (s->count > TRUST_KEYS_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < s->count; i++) {
        struct trust_key *key = &s->keys[i];
        fly_get_copy(r, key->bytes, sizeof key->bytes);
        key->epoch = get_time(r);
        key->active_ms = get_time(r);
        key->revocations = fly_get_u32(r);
        key->phase = fly_get_u8(r);
        key->seal_id = fly_get_u8(r);
        if (key->phase < TRUST_STAGED || key->phase > TRUST_SOLE || !may_follow(s->keys, i, key)) {
            return false;
        }
    }
    return true;
}

static bool get_node(struct fly_reader *r, struct trust_node *node)
{
    *node = (struct trust_node){.flags = 0};
    fly_get_copy(r, node->id.bytes, sizeof node->id.bytes);
    node->flags = fly_get_u8(r);
    node->promoted_ms = get_time(r);
    node->revoked_ms = get_time(r);
    fly_get_string8(r, node->name, sizeof node->name);
    return !r->failed && (node->flags & ~FLAGS_ALL) == 0 &&
           (node->name[0] == '\0' || fly_name_ok(node->name));
}

bool trust_decode(struct fly_bytes bytes, struct trust *out)
{
    struct fly_reader r = fly_reader_over(bytes.data, bytes.size);
    const uint8_t version = fly_get_u8(&r);
    const uint8_t closed = fly_get_u8(&r);

    out->closed = closed != 0;
    fly_get_copy(&r, out->env_key, sizeof out->env_key);
    if (version != VERSION || closed > 1 || !get_series(&r, &out->series[TRUST_GOSSIP]) ||
        !get_series(&r, &out->series[TRUST_TOKEN])) {
        return false;
    }
    const uint32_t count = fly_get_u32(&r);
    if (count > TRUST_NODES_MAX) {
        return false;
    }
    out->node_count = count;
    for (uint32_t i = 0; i < count; i++) {
        if (!get_node(&r, &out->nodes[i]) ||
            (i > 0 && memcmp(&out->nodes[i - 1].id, &out->nodes[i].id, NODE_ID_SIZE) >= 0)) {
            return false;
        }
    }
    return fly_reader_done(&r);
}

uint32_t trust_digest(struct fly_bytes encoded)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];

    (void)crypto_generichash(hash, sizeof hash, encoded.data, encoded.size, NULL, 0);
    return fly_load_u32(hash) != 0 ? fly_load_u32(hash) : 1;
}
