/*
 * two_rescues - both sides of a partition are rescued, serve for some time, lose their power at
 * random, and meet. The peers decide as eras.c does. Each story is played twice with the two marks
 * exchanged, and must end alike.
 */
#include "tests/sim/failover/cluster.h"

enum { SIDES = 2, PEERS = 4, STEP_MS = 1000, HEARING_STEPS = 4, MEETING_STEPS = 400, NO_SIDE = -1 };

/* Peer N is on side N % SIDES. */
struct rescued_peer {
    struct council_user user; /* its store and proof are on its disk */
    int origin;               /* the side whose data it has */
    bool is_off;
    int64_t served_ms;
    struct council_user heard[PEERS];
};

struct story {
    struct cluster *c;
    struct fly_rng rng;
    struct rescued_peer peers[PEERS];
    bool have_met;
};

static bool happens(struct story *s, unsigned one_in)
{
    return fly_rng_next(&s->rng) % one_in == 0;
}

static struct council_stores view_of(const struct rescued_peer *p)
{
    struct council_stores all = {.highest.era = 0};

    council_note_store(&all, p->user.store, p->user.is_proven);
    for (int i = 0; i < PEERS; i++) {
        council_note_store(&all, p->heard[i].store, p->heard[i].is_proven);
    }
    return all;
}

static void decide(struct story *s, struct rescued_peer *p)
{
    const struct council_stores all = view_of(p);

    p->user.is_proven = council_is_proven(&all, &p->user, p->served_ms);
    const struct council_store next = council_next_store(&all, &p->user);
    check(&s->c->w, council_rank(next) >= council_rank(p->user.store), "a peer's store gets lower");
    if (!council_is_same(next, p->user.store)) {
        check(&s->c->w, !p->user.is_proven || next.era > p->user.store.era,
              "a proven store yields");
        for (int i = 0; i < PEERS; i++) {
            p->origin =
                council_is_same(s->peers[i].user.store, next) ? s->peers[i].origin : p->origin;
        }
        p->user.is_proven = council_is_same(all.proven, next);
        p->served_ms = 0;
    }
    p->user.store = next;
}

/* Gossip from a partner is prompt, and that from the other side is late by chance. */
static void take_step(struct story *s)
{
    for (int node = 0; node < PEERS; node++) {
        struct rescued_peer *p = &s->peers[node];
        for (int i = 0; i < PEERS; i++) {
            const bool arrives = happens(s, 3) && s->have_met;
            if (!p->is_off && !s->peers[i].is_off && (i % SIDES == node % SIDES || arrives)) {
                p->heard[i] = s->peers[i].user;
            }
        }
        if (!p->is_off) {
            p->served_ms += STEP_MS;
            p->user.has_heard = p->user.has_heard || p->served_ms >= HEARING_STEPS * STEP_MS;
            decide(s, p);
        }
    }
}

static void restart(struct rescued_peer *p)
{
    *p = (struct rescued_peer){.user = {p->user.store, p->user.is_proven, false},
                               .origin = p->origin};
}

/* Returns the sides that have had five minutes without a power cut, as bits. Nobody is that close
 * to the limit when the sides meet. */
static unsigned serve_apart(struct story *s)
{
    unsigned proven = 0;

    for (int period = 0; period < 2; period++) {
        const int steps = happens(s, 2) ? COUNCIL_PROVEN_MS / STEP_MS + 10 : 100;
        for (int node = 0; node < SIDES; node++) {
            s->peers[node].is_off = s->peers[node + SIDES].is_off = happens(s, 3);
            proven |= !s->peers[node].is_off && steps > 100 ? 1U << node : 0;
        }
        for (int i = 0; i < steps; i++) {
            take_step(s);
        }
        for (int node = 0; node < PEERS; node++) {
            restart(&s->peers[node]);
        }
    }
    return proven;
}

/* The side whose data all peers use; NO_SIDE: all of them refuse launches. */
static int settle(struct story *s)
{
    size_t disputes = 0;

    s->have_met = true;
    for (int i = 0; i < MEETING_STEPS; i++) {
        take_step(s);
    }
    for (int node = 0; node < PEERS; node++) {
        const struct council_stores all = view_of(&s->peers[node]);
        disputes += council_is_disputed(&all);
    }
    for (int node = 0; node < PEERS && disputes < PEERS; node++) {
        check(&s->c->w,
              disputes == 0 && s->peers[node].origin == s->peers[0].origin &&
                  council_rank(s->peers[node].user.store) == council_rank(s->peers[0].user.store),
              "n%d takes launches beside another store", node);
    }
    return disputes == PEERS ? NO_SIDE : s->peers[0].origin;
}

static void play(struct cluster *c, const uint16_t marks[static SIDES])
{
    static const int remaining[] = {NO_SIDE, 0, 1, NO_SIDE};
    struct story s = {.c = c};

    fly_rng_seed(&s.rng, c->w.seed);
    for (int node = 0; node < PEERS; node++) {
        s.peers[node] =
            (struct rescued_peer){.user.store = {2, marks[node % SIDES]}, .origin = node % SIDES};
    }
    const unsigned proven = serve_apart(&s);
    const int side = settle(&s);
    check(&c->w, side == remaining[proven], "chance decides between two stores");
    if (side == NO_SIDE) {
        const int chosen = (int)(fly_rng_next(&s.rng) % PEERS);
        s.peers[chosen].user = (struct council_user){{3, marks[0]}, false, true};
        check(&c->w, settle(&s) == chosen % SIDES, "the admin's choice does not remain");
    }
}

void play_two_rescues(struct cluster *c)
{
    const uint16_t low = (uint16_t)(1 + c->w.seed % 1000);
    const uint16_t high = (uint16_t)(COUNCIL_RAISED - low);

    play(c, (const uint16_t[]){low, high});
    play(c, (const uint16_t[]){high, low});
}
