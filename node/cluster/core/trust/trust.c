#include "node/cluster/core/trust/trust.h"

#include <string.h>

#include "proto/base/timeline.h"

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

void trust_copy(struct trust *to, const struct trust *from)
{
    memcpy(to, from, offsetof(struct trust, nodes) + from->node_count * sizeof from->nodes[0]);
}

/* --- nodes --- */

/* The first place whose id is not less than `id`. */
static uint32_t place_of(const struct trust *t, const struct node_id *id)
{
    uint32_t low = 0;
    uint32_t high = t->node_count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (memcmp(&t->nodes[middle].id, id, sizeof *id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct trust_node *trust_find(const struct trust *t, const struct node_id *id)
{
    const uint32_t at = place_of(t, id);

    return at < t->node_count && node_id_equal(&t->nodes[at].id, id) ? &t->nodes[at] : NULL;
}

static bool merge_node(struct trust *t, const struct trust_node *from)
{
    const uint32_t at = place_of(t, &from->id);

    if (trust_find(t, &from->id) == NULL) {
        if (t->node_count == TRUST_NODES_MAX) {
            return false;
        }
        memmove(&t->nodes[at + 1], &t->nodes[at], (t->node_count - at) * sizeof t->nodes[0]);
        t->nodes[at] = (struct trust_node){.id = from->id};
        t->node_count++;
    }
    struct trust_node *node = &t->nodes[at];
    node->flags |= from->flags;
    node->revoked_ms = later(node->revoked_ms, from->revoked_ms);
    node->promoted_ms = later(node->promoted_ms, from->promoted_ms);
    if (strcmp(from->name, node->name) > 0) {
        memcpy(node->name, from->name, sizeof node->name);
    }
    return true;
}

bool trust_is_revoked(const struct trust *t, const struct node_id *id)
{
    const struct trust_node *node = trust_find(t, id);

    return node != NULL && (node->flags & TRUST_REVOKED) != 0;
}

bool trust_accepts(const struct trust *t, const struct node_id *id)
{
    const struct trust_node *node = trust_find(t, id);
    const uint8_t flags = node != NULL ? node->flags : 0;

    return (flags & TRUST_REVOKED) == 0 && (!t->closed || (flags & TRUST_LISTED) != 0);
}

bool trust_list(struct trust *t, const struct node_id *id)
{
    return merge_node(t, &(struct trust_node){.id = *id, .flags = TRUST_LISTED});
}

bool trust_promote(struct trust *t, const struct node_id *id, int64_t now_ms)
{
    const struct trust_node *known = trust_find(t, id);
    const int64_t promoted_ms = later(now_ms, known != NULL ? known->promoted_ms + 1 : 1);

    return merge_node(t, &(struct trust_node){.id = *id, .promoted_ms = promoted_ms});
}

bool trust_revoke(struct trust *t, const struct node_id *id, const char *name, bool held_keys,
                  int64_t now_ms)
{
    struct trust_node node = {.id = *id,
                              .flags = held_keys ? TRUST_REVOKED | TRUST_HELD_KEYS : TRUST_REVOKED,
                              .revoked_ms = now_ms};

    (void)fly_copy_string(node.name, sizeof node.name, name);
    if (!merge_node(t, &node)) {
        return false;
    }
    t->closed = t->closed || held_keys;
    return true;
}

/* The revoked nodes that had keys of this kind. The set only grows, so its size tells whether a
 * key's creator knew all of them. */
static uint32_t revocations(const struct trust *t, enum trust_kind kind)
{
    const uint8_t flag = kind == TRUST_GOSSIP ? TRUST_REVOKED : TRUST_HELD_KEYS;
    uint32_t count = 0;

    for (uint32_t i = 0; i < t->node_count; i++) {
        count += (t->nodes[i].flags & flag) != 0;
    }
    return count;
}

/* --- keys --- */

static void remove_key(struct trust_series *s, uint32_t at)
{
    s->count--;
    memmove(&s->keys[at], &s->keys[at + 1], (s->count - at) * sizeof s->keys[0]);
    memset(&s->keys[s->count], 0, sizeof s->keys[0]);
}

/* A full series loses its oldest key. */
static void merge_key(struct trust_series *s, struct trust_key key)
{
    uint32_t at = 0;

    for (uint32_t i = 0; i < s->count; i++) {
        const struct trust_key *known = &s->keys[i];
        if (memcmp(known->bytes, key.bytes, sizeof key.bytes) == 0) {
            key.epoch = later(key.epoch, known->epoch);
            key.active_ms = later(key.active_ms, known->active_ms);
            key.revocations = (uint32_t)later(key.revocations, known->revocations);
            key.phase = (uint8_t)later(key.phase, known->phase);
            key.seal_id = (uint8_t)later(key.seal_id, known->seal_id);
            remove_key(s, i);
            break;
        }
    }
    while (at < s->count && trust_key_order(&s->keys[at], &key) < 0) {
        at++;
    }
    if (at == TRUST_KEYS_MAX) {
        return;
    }
    s->count -= s->count == TRUST_KEYS_MAX;
    memmove(&s->keys[at + 1], &s->keys[at], (s->count - at) * sizeof s->keys[0]);
    s->keys[at] = key;
    s->count++;
}

static void drop_retired(struct trust_series *s)
{
    for (uint32_t i = 0; i < s->count; i++) {
        while (s->keys[i].phase == TRUST_SOLE && s->count > i + 1) {
            remove_key(s, s->count - 1);
        }
    }
}

static void merge_series(struct trust_series *into, const struct trust_series *from)
{
    for (uint32_t i = 0; i < from->count; i++) {
        merge_key(into, from->keys[i]);
    }
    drop_retired(into);
}

bool trust_merge(struct trust *into, const struct trust *from)
{
    into->closed = into->closed || from->closed;
    if (memcmp(from->env_key, into->env_key, sizeof into->env_key) > 0) {
        memcpy(into->env_key, from->env_key, sizeof into->env_key);
    }
    for (unsigned kind = 0; kind < TRUST_KINDS; kind++) {
        merge_series(&into->series[kind], &from->series[kind]);
    }
    for (uint32_t i = 0; i < from->node_count; i++) {
        if (!merge_node(into, &from->nodes[i])) {
            return false;
        }
    }
    return true;
}

static bool contains_series(const struct trust_series *a, const struct trust_series *b)
{
    struct trust_series merged = *a;

    merge_series(&merged, b);
    for (uint32_t i = 0; i < a->count; i++) {
        const struct trust_key *x = &a->keys[i];
        const struct trust_key *y = &merged.keys[i];
        if (trust_key_order(x, y) != 0 || x->active_ms != y->active_ms || x->phase != y->phase ||
            x->revocations != y->revocations || x->seal_id != y->seal_id) {
            return false;
        }
    }
    return merged.count == a->count;
}

static bool contains_node(const struct trust *t, const struct trust_node *node)
{
    const struct trust_node *own = trust_find(t, &node->id);

    return own != NULL && (node->flags & ~own->flags) == 0 && own->revoked_ms >= node->revoked_ms &&
           own->promoted_ms >= node->promoted_ms && strcmp(own->name, node->name) >= 0;
}

bool trust_supersedes(const struct trust *offered, const struct trust *current,
                      const struct node_id *signer)
{
    bool contains = (offered->closed || !current->closed) &&
                    memcmp(offered->env_key, current->env_key, sizeof current->env_key) >= 0;

    for (unsigned kind = 0; kind < TRUST_KINDS; kind++) {
        contains = contains && contains_series(&offered->series[kind], &current->series[kind]);
    }
    for (uint32_t i = 0; i < current->node_count; i++) {
        contains = contains && contains_node(offered, &current->nodes[i]);
    }
    return contains || trust_is_revoked(offered, signer);
}

/* In a series that has only staged keys, the oldest one counts as active. */
static uint32_t active_place(const struct trust_series *s)
{
    uint32_t at = 0;

    while (at + 1 < s->count && s->keys[at].phase == TRUST_STAGED) {
        at++;
    }
    return at;
}

const struct trust_key *trust_active(const struct trust *t, enum trust_kind kind)
{
    const struct trust_series *s = &t->series[kind];

    return s->count > 0 ? &s->keys[active_place(s)] : NULL;
}

bool trust_exposed(const struct trust *t, enum trust_kind kind, const struct trust_key *key)
{
    return revocations(t, kind) > (key != NULL ? key->revocations : 0);
}

const struct trust_key *trust_pending(const struct trust *t, enum trust_kind kind)
{
    const struct trust_key *newest = &t->series[kind].keys[0];
    const uint8_t done = kind == TRUST_GOSSIP ? TRUST_SOLE : TRUST_ACTIVE;

    return t->series[kind].count > 0 && newest->phase < done && !trust_exposed(t, kind, newest)
               ? newest
               : NULL;
}

void trust_begin_series(struct trust *t, enum trust_kind kind, const struct trust_key *founding)
{
    struct trust_key first = {.phase = TRUST_ACTIVE, .seal_id = founding->seal_id};

    if (t->series[kind].count == 0) {
        memcpy(first.bytes, founding->bytes, sizeof first.bytes);
        merge_key(&t->series[kind], first);
    }
}

bool trust_rotate(struct trust *t, enum trust_kind kind, const struct trust_key *founding,
                  const uint8_t fresh[static TRUST_KEY_SIZE], int64_t now_ms)
{
    struct trust_series *s = &t->series[kind];

    if (s->count >= TRUST_ROTATIONS_MAX) {
        return false;
    }
    trust_begin_series(t, kind, founding);
    struct trust_key key = {.epoch = later(now_ms, s->keys[0].epoch + 1),
                            .revocations = revocations(t, kind),
                            .phase = TRUST_STAGED,
                            .seal_id = (uint8_t)(s->keys[0].seal_id + 1)};
    memcpy(key.bytes, fresh, sizeof key.bytes);
    merge_key(s, key);
    return true;
}

void trust_retire(struct trust *t, enum trust_kind kind)
{
    struct trust_series *s = &t->series[kind];

    if (s->count > 0) {
        s->keys[active_place(s)].phase = TRUST_SOLE;
        drop_retired(s);
    }
}

static bool activate(struct trust_series *s, int64_t now_ms)
{
    if (s->count == 0 || s->keys[0].phase != TRUST_STAGED) {
        return false;
    }
    s->keys[0].phase = TRUST_ACTIVE;
    s->keys[0].active_ms = now_ms;
    return true;
}

/* Drops the keys that were replaced at least `overlap_ms` ago. */
static bool expire(struct trust_series *s, int64_t overlap_ms, int64_t now_ms)
{
    for (uint32_t i = 0; i + 1 < s->count; i++) {
        if (s->keys[i].phase == TRUST_ACTIVE &&
            (overlap_ms == 0 || now_ms - s->keys[i].active_ms >= overlap_ms)) {
            s->keys[i].phase = TRUST_SOLE;
            drop_retired(s);
            return true;
        }
    }
    return false;
}

/* The overlap of a key that a clock from before 2020 has activated begins anew. */
static bool redate(struct trust_series *s, int64_t now_ms)
{
    for (uint32_t i = 0; i + 1 < s->count && now_ms >= TIMELINE_EARLIEST_MS; i++) {
        if (s->keys[i].phase == TRUST_ACTIVE && s->keys[i].active_ms < TIMELINE_EARLIEST_MS) {
            s->keys[i].active_ms = now_ms;
            return true;
        }
    }
    return false;
}

bool trust_advance(struct trust *t, bool can_sign, int64_t now_ms, int64_t passed_ms)
{
    struct trust_series *gossip = &t->series[TRUST_GOSSIP];
    struct trust_series *token = &t->series[TRUST_TOKEN];
    const bool gossip_moved = activate(gossip, now_ms) || expire(gossip, 0, now_ms);
    const bool token_moved = (can_sign && activate(token, now_ms)) || redate(token, now_ms) ||
                             expire(token, TRUST_TOKEN_KEY_OVERLAP_MS, passed_ms);

    return gossip_moved || token_moved;
}

static void add_to_ring(struct seal_ring *ring, const struct trust_key *key)
{
    ring->ids[ring->count] = key->seal_id;
    memcpy(ring->keys[ring->count++], key->bytes, SEAL_KEY_SIZE);
}

bool trust_gossip_ring(const struct trust *t, struct seal_ring *out)
{
    const struct trust_series *s = &t->series[TRUST_GOSSIP];
    const struct trust_key *active = trust_active(t, TRUST_GOSSIP);

    if (active == NULL) {
        return false;
    }
    *out = (struct seal_ring){.count = 0};
    add_to_ring(out, active);
    for (uint32_t i = 0; i < s->count && out->count < SEAL_KEYS_MAX; i++) {
        if (&s->keys[i] != active) {
            add_to_ring(out, &s->keys[i]);
        }
    }
    return true;
}
