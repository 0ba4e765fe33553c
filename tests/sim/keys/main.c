/*
 * sim_trust [--seed FIRST] [--seeds COUNT] - admins rotate keys and revoke nodes at any key holder,
 * while nodes crash, messages arrive late, and gossip reports old digests. Odd seeds also partition
 * the network. Revoked nodes keep asking for keys.
 *
 * Checked after every step without partitions: any two running nodes read each other's gossip and
 * accept each other's tokens. Checked at the end: all states are equal, rotations are complete, no
 * token is lost without a retirement, and no revoked node knows a key that is not marked exposed.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/core/trust/trust.h"

enum { NODES = 7, HOLDERS = 4, STEPS = 600, KEYS = STEPS + 16, SETTLE_ROUNDS = 8 };
enum { FOUNDING = 1, COVERING_SEEDS = 100 }; /* a key is its number, in the first four bytes */

/* A key holder's signed state, from that node or relayed. */
struct message {
    int from; /* -1: none */
    int signer;
    struct trust trust;
    bool secrets[KEYS];
};

struct node {
    struct trust trust;
    bool up;
    bool revoked; /* by any admin, wherever that is known */
    int side;
    int signer; /* of `trust` */
    bool signed_with[KEYS];
    bool retired[KEYS];
    uint32_t announced;
    bool saw_gossip_key[KEYS];
    bool secrets[KEYS];
    struct message late; /* on its way to this node */
};

static struct world {
    uint64_t seed;
    struct fly_rng rng;
    bool partitions;
    int64_t now_ms;
    uint32_t next_key;
    bool retired[KEYS];
    bool any_retired;
    struct node nodes[NODES];
} w;

static struct {
    uint64_t activations, revocations, retirements, concurrent, catch_ups, pairs, crowded;
} seen;

static uint8_t bytes[TRUST_BYTES_MAX];
static struct trust scratch[3];

static void expect(bool holds, const char *what)
{
    if (!holds) {
        (void)fprintf(stderr, "sim_trust --seed %" PRIu64 " --seeds 1: %s\n", w.seed, what);
        exit(1);
    }
}

static int pick(int bound)
{
    return (int)fly_rng_below(&w.rng, (uint64_t)bound);
}

static struct node_id id_of(int i)
{
    return (struct node_id){.bytes = {(uint8_t)(i * 37 + 1)}};
}

static bool accepts(const struct node *n, int other)
{
    const struct node_id id = id_of(other);

    return trust_accepts(&n->trust, &id);
}

static uint32_t digest_of(const struct trust *t)
{
    return trust_digest((struct fly_bytes){bytes, trust_encode(t, bytes)});
}

static uint32_t active_of(const struct node *n, enum trust_kind kind)
{
    const struct trust_key *key = trust_active(&n->trust, kind);

    return key != NULL ? fly_load_u32(key->bytes) : FOUNDING;
}

static bool accepts_token(const struct node *n, uint32_t key)
{
    const struct trust_series *s = &n->trust.series[TRUST_TOKEN];
    bool found = s->count == 0 && key == FOUNDING;

    for (uint32_t i = 0; i < s->count; i++) {
        found = found || fly_load_u32(s->keys[i].bytes) == key;
    }
    return found;
}

static bool opens_gossip(const struct node *n, uint32_t key)
{
    struct seal_ring ring = {.count = 0};
    bool found = !trust_gossip_ring(&n->trust, &ring) && key == FOUNDING;

    for (unsigned i = 0; i < ring.count; i++) {
        found = found || fly_load_u32(ring.keys[i]) == key;
    }
    return found;
}

static void note_gossip_keys(struct node *n)
{
    const struct trust_series *s = &n->trust.series[TRUST_GOSSIP];

    for (uint32_t i = 0; i < s->count; i++) {
        n->saw_gossip_key[fly_load_u32(s->keys[i].bytes)] = true;
    }
}

/* --- nodes --- */

static bool reaches(int a, int b)
{
    return w.nodes[a].up && w.nodes[b].up && w.nodes[a].side == w.nodes[b].side;
}

static void send_state(int from, int to)
{
    struct message *m = &w.nodes[to].late;

    if (from == to || !reaches(from, to) || !accepts(&w.nodes[from], to)) {
        return;
    }
    m->from = from;
    m->signer = w.nodes[from].signer;
    expect(trust_decode((struct fly_bytes){bytes, trust_encode(&w.nodes[from].trust, bytes)},
                        &m->trust),
           "a state does not decode");
    memcpy(m->secrets, w.nodes[from].secrets, sizeof m->secrets);
}

static void deliver(int to)
{
    struct node *n = &w.nodes[to];

    if (n->late.from >= 0 && n->up && accepts(n, n->late.from) && accepts(n, n->late.signer)) {
        const struct node_id signer = id_of(n->signer);
        if (to < HOLDERS) {
            expect(trust_merge(&n->trust, &n->late.trust), "a merge fails");
        } else if (trust_supersedes(&n->late.trust, &n->trust, &signer)) {
            trust_copy(&n->trust, &n->late.trust);
            n->signer = n->late.signer;
        }
        note_gossip_keys(n);
        for (uint32_t key = 0; to < HOLDERS && key < w.next_key; key++) {
            n->secrets[key] = n->secrets[key] || n->late.secrets[key];
        }
    }
    n->late.from = -1;
}

static void exchange(int a, int b)
{
    send_state(a, b);
    deliver(b);
    send_state(b, a);
    deliver(a);
}

static void advance(int i)
{
    struct node *n = &w.nodes[i];
    const uint32_t digest = digest_of(&n->trust);
    bool agreed = n->up;

    for (int j = 0; j < NODES; j++) {
        agreed = agreed && (!reaches(i, j) || !accepts(n, j) || w.nodes[j].announced == digest);
    }
    const bool can_sign = n->secrets[fly_load_u32(n->trust.series[TRUST_TOKEN].keys[0].bytes)];
    if (agreed && trust_advance(&n->trust, can_sign, w.now_ms, w.now_ms)) {
        seen.activations++;
    }
}

static void start(int i)
{
    const uint32_t before = active_of(&w.nodes[i], TRUST_GOSSIP);

    w.nodes[i].up = true;
    for (int j = 0; j < HOLDERS; j++) {
        exchange(i, j);
    }
    w.nodes[i].announced = digest_of(&w.nodes[i].trust);
    seen.catch_ups += before != active_of(&w.nodes[i], TRUST_GOSSIP);
}

/* --- admins --- */

static void rotate(struct node *n, enum trust_kind kind)
{
    const struct trust_key founding = {.bytes = {FOUNDING}};
    const struct trust_key *pending = trust_pending(&n->trust, kind);
    uint8_t fresh[TRUST_KEY_SIZE] = {0};

    if (pending != NULL && (kind == TRUST_GOSSIP || n->secrets[fly_load_u32(pending->bytes)])) {
        return;
    }
    fly_store_u32(fresh, w.next_key);
    /* clocks differ by up to a minute */
    if (trust_rotate(&n->trust, kind, &founding, fresh, w.now_ms + pick(60000))) {
        n->secrets[w.next_key++] = kind == TRUST_TOKEN;
        note_gossip_keys(n);
    }
}

static void retire(struct node *n)
{
    const struct trust_series *s = &n->trust.series[TRUST_TOKEN];

    if (s->count > 1 && s->keys[0].phase != TRUST_STAGED) {
        for (uint32_t i = 1; i < s->count; i++) {
            const uint32_t key = fly_load_u32(s->keys[i].bytes);
            w.retired[key] = n->retired[key] = true;
        }
        trust_retire(&n->trust, TRUST_TOKEN);
        w.any_retired = true;
        seen.retirements++;
    }
}

/* Node 0 is never revoked, and an admin who revokes a node does not use that node again. */
static void revoke(int victim)
{
    struct node *n = &w.nodes[0];
    const struct node_id id = id_of(victim);

    for (int j = 0; victim < HOLDERS && j < NODES; j++) {
        const struct node_id listed = id_of(j);
        expect(trust_list(&n->trust, &listed), "a node cannot be listed");
    }
    expect(trust_revoke(&n->trust, &id, "lost", victim < HOLDERS, w.now_ms), "revoking fails");
    w.nodes[victim].revoked = true;
    rotate(n, TRUST_GOSSIP);
    seen.revocations++;
}

static void act_as_admin(int i)
{
    struct node *n = &w.nodes[i];
    const int what = pick(12);
    const int victim = 1 + pick(NODES - 1);

    if (!n->up || n->revoked) {
        return;
    }
    if (what < 9) {
        rotate(n, what < 5 ? TRUST_GOSSIP : TRUST_TOKEN);
    } else if (what < 11 && w.seed % 4 >= 2) {
        retire(n);
    } else if (what == 11 && !w.nodes[victim].revoked) {
        revoke(victim);
    }
}

/* --- checks --- */

static void check_service(void)
{
    for (int a = 0; a < NODES; a++) {
        for (int b = 0; b < NODES; b++) {
            const struct node *from = &w.nodes[a];
            const struct node *to = &w.nodes[b];
            const uint32_t token_key = active_of(from, TRUST_TOKEN);
            if (!reaches(a, b) || from->revoked || to->revoked) {
                continue;
            }
            const bool crowded = to->trust.series[TRUST_GOSSIP].count > SEAL_KEYS_MAX;
            seen.pairs++;
            seen.crowded += crowded;
            expect(crowded || opens_gossip(to, active_of(from, TRUST_GOSSIP)),
                   "a node cannot read another node's gossip");
            expect(a >= HOLDERS || w.retired[token_key] || accepts_token(to, token_key),
                   "a node rejects a new token");
        }
    }
}

static void check_merge_laws(const struct trust *a, const struct trust *b, const struct trust *c)
{
    trust_copy(&scratch[0], a);
    trust_copy(&scratch[1], c);
    trust_copy(&scratch[2], b);
    expect(trust_merge(&scratch[0], b) && trust_merge(&scratch[0], c) &&
               trust_merge(&scratch[2], a) && trust_merge(&scratch[1], &scratch[2]) &&
               trust_merge(&scratch[1], b),
           "a merge fails");
    expect(digest_of(&scratch[0]) == digest_of(&scratch[1]), "the order of merges matters");
}

/* The decoder accepts a damaged state only if the encoder would write those bytes. */
static void check_decoder(const struct trust *t)
{
    static uint8_t damaged[TRUST_BYTES_MAX];
    size_t size = trust_encode(t, damaged);

    damaged[pick((int)size)] = (uint8_t)pick(256);
    size = pick(8) == 0 ? (size_t)pick((int)size + 2) : size;
    if (trust_decode((struct fly_bytes){damaged, size}, &scratch[0])) {
        expect(trust_encode(&scratch[0], bytes) == size && memcmp(bytes, damaged, size) == 0,
               "the decoder accepts a second encoding");
    }
}

static void check_secrecy(const struct trust *t, const struct node *revoked)
{
    for (enum trust_kind kind = TRUST_GOSSIP; kind < TRUST_KINDS; kind++) {
        const bool *known = kind == TRUST_GOSSIP ? revoked->saw_gossip_key : revoked->secrets;
        for (uint32_t i = 0; i < t->series[kind].count; i++) {
            const struct trust_key *key = &t->series[kind].keys[i];
            expect(!known[fly_load_u32(key->bytes)] || trust_exposed(t, kind, key),
                   "a revoked node knows a key that counts as safe");
        }
    }
}

static void check_tokens(const struct node *n)
{
    for (uint32_t key = FOUNDING; key < w.next_key; key++) {
        expect(!n->signed_with[key] || w.any_retired || accepts_token(n, key), "a token is lost");
        expect(!n->retired[key] || !accepts_token(n, key), "a retired key has returned");
    }
}

static void check_end(void)
{
    const struct node *first = &w.nodes[0];
    const struct node_id stranger = id_of(NODES);
    bool holder_revoked = false;

    for (int i = 0; i < NODES; i++) {
        const struct node *n = &w.nodes[i];
        expect(accepts(first, i) == !n->revoked, "the wrong nodes are accepted");
        if (n->revoked) {
            check_secrecy(&first->trust, n);
            holder_revoked = holder_revoked || i < HOLDERS;
        } else {
            expect(digest_of(&n->trust) == digest_of(&first->trust), "the states differ");
            check_tokens(n);
        }
    }
    expect(trust_accepts(&first->trust, &stranger) == !holder_revoked,
           "a revoked key holder can bring in a node");
    expect(first->trust.series[TRUST_GOSSIP].count <= 1, "a rotation does not finish");
}

/* --- a run --- */

static void step(void)
{
    const int i = pick(NODES);
    const int holder = pick(HOLDERS);
    const int what = pick(100);
    struct node *n = &w.nodes[i];

    w.now_ms += pick(1000);
    if (what < 30) {
        exchange(i, what < 3 ? pick(NODES) : holder);
    } else if (what < 35) {
        send_state(holder, i);
    } else if (what < 38) {
        deliver(i);
    } else if (what < 73) {
        n->announced = digest_of(&n->trust);
    } else if (what < 90) {
        advance(holder);
    } else if (what < 93) {
        act_as_admin(holder);
    } else if (what < 96 && !n->up) {
        start(i);
    } else if (what < 96) {
        n->up = i == 0 && !w.partitions;
    } else if (what < 98 && w.partitions) {
        n->side = pick(2);
    } else {
        check_merge_laws(&n->trust, &w.nodes[holder].trust, &w.nodes[pick(NODES)].trust);
        check_decoder(&n->trust);
    }
    w.nodes[holder].signed_with[active_of(&w.nodes[holder], TRUST_TOKEN)] = true;
    const struct trust_series *s = &n->trust.series[TRUST_GOSSIP];
    seen.concurrent += s->count > 2 && s->keys[1].phase == TRUST_STAGED;
}

static void settle(void)
{
    for (int i = 0; i < NODES; i++) {
        w.nodes[i].up = true;
        w.nodes[i].side = 0;
    }
    for (int round = 0; round < SETTLE_ROUNDS; round++) {
        for (int i = 0; i < 2 * NODES; i++) {
            exchange(0, i % NODES);
        }
        for (int i = 0; i < NODES; i++) {
            w.nodes[i].announced = digest_of(&w.nodes[i].trust);
        }
        advance(0);
    }
}

static void run(uint64_t seed)
{
    w.seed = seed;
    fly_rng_seed(&w.rng, seed);
    w.partitions = seed % 2 == 1;
    w.now_ms = INT64_C(1700000000000);
    w.next_key = FOUNDING + 1;
    w.any_retired = false;
    memset(w.retired, 0, sizeof w.retired);
    for (int i = 0; i < NODES; i++) {
        struct node *n = &w.nodes[i];
        memset(&n->trust, 0, offsetof(struct trust, nodes));
        memset(n->saw_gossip_key, 0, sizeof n->saw_gossip_key);
        memset(n->secrets, 0, sizeof n->secrets);
        n->saw_gossip_key[FOUNDING] = n->up = true;
        n->secrets[FOUNDING] = i < HOLDERS;
        n->revoked = false;
        n->side = 0;
        n->signer = i < HOLDERS ? i : 0;
        memset(n->signed_with, 0, sizeof n->signed_with);
        memset(n->retired, 0, sizeof n->retired);
        n->late.from = -1;
        n->announced = digest_of(&n->trust);
    }
    for (int i = 0; i < STEPS; i++) {
        step();
        if (!w.partitions) {
            check_service();
        }
    }
    settle();
    check_end();
    rotate(&w.nodes[0], TRUST_TOKEN);
    settle();
    check_end();
    expect(w.nodes[0].secrets[active_of(&w.nodes[0], TRUST_TOKEN)] &&
               !trust_exposed(&w.nodes[0].trust, TRUST_TOKEN,
                              trust_active(&w.nodes[0].trust, TRUST_TOKEN)),
           "a rotation gives no safe token key");
}

int main(int argc, char **argv)
{
    uint64_t first = 1;
    uint64_t count = 1;

    for (int i = 1; i < argc; i += 2) {
        const bool is_first = strcmp(argv[i], "--seed") == 0;
        if (i + 1 == argc || (!is_first && strcmp(argv[i], "--seeds") != 0)) {
            (void)fprintf(stderr, "usage: sim_trust [--seed FIRST] [--seeds COUNT]\n");
            return 64;
        }
        *(is_first ? &first : &count) = strtoull(argv[i + 1], NULL, 10);
    }
    for (uint64_t seed = first; seed < first + count; seed++) {
        run(seed);
    }
    (void)printf("steps of rotations %" PRIu64 ", revocations %" PRIu64 ", retirements %" PRIu64
                 ", catch-ups %" PRIu64 ", pairs checked %" PRIu64
                 " (with over 3 gossip keys %" PRIu64 ")\n",
                 seen.activations, seen.revocations, seen.retirements, seen.catch_ups, seen.pairs,
                 seen.crowded);
    expect(count < COVERING_SEEDS ||
               (seen.activations > 0 && seen.revocations > 0 && seen.retirements > 0 &&
                seen.concurrent > 0 && seen.catch_ups > 0),
           "the seeds miss a kind of event");
    return 0;
}
