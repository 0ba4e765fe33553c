/*
 * sim_cluster_file FIRST_SEED COUNT - runs the agreement on the machines file under faults.
 *
 * Admins apply files at any peer. Polls and writes are delayed, links fail in one direction, and
 * peers crash, join, are removed and lose their copies. The simulation checks that:
 *
 *   - no two peers decide on different editions with one serial;
 *   - a copy that counts as current is no older than what was decided before its confirmation;
 *   - once the faults end, all peers have the latest file, and another file can be applied;
 *   - the loss of a majority's copies is reported, and only a confirmed file repairs it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster_file/core/agreement.h"

enum { NODES = 7, FILES = 256, SERIALS = 1024, FAULTY_STEPS = 12000, CALM_STEPS = 200000 };

struct poll {
    enum { IDLE, SENT, ANSWERED } state;
    bool fresh;
    struct file_peer answer;
};

struct node {
    bool up;
    bool removed;
    bool writing;
    bool has_written;
    bool knows_removal[NODES];
    bool cut[NODES];
    bool rows[FILES];
    uint32_t generation;
    uint64_t owed_version; /* had been decided when the last confirmation began */
    struct file_votes disk;
    struct file_votes next;
    struct file_peer peers[NODES];
    struct poll polls[NODES];
    struct agreement agreement;
};

static struct {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    struct node nodes[NODES];
    uint32_t count;
    uint8_t files;
    uint64_t decided_ids[SERIALS];
    struct file_edition latest;
} world;

static uint64_t versions_under_faults;

static void print_edition(const char *title, const struct file_edition *e)
{
    (void)fprintf(stderr, "; %s %u, version %u, voters", title, (unsigned)e->serial,
                  (unsigned)e->version);
    for (uint32_t i = 0; i < e->voter_count; i++) {
        (void)fprintf(stderr, " %u.%u", e->voters[i].slice, e->voters[i].incarnation);
    }
}

static void print_peers(void)
{
    for (uint32_t i = 0; i < world.count; i++) {
        const struct file_votes *v = &world.nodes[i].disk;
        (void)fprintf(stderr, "peer %u.%u%s: lost %u, promised %u, accepted %u", i, v->incarnation,
                      world.nodes[i].removed ? " (removed)" : "", (unsigned)v->lost_serial,
                      (unsigned)v->promised.round, (unsigned)v->accepted.round);
        print_edition("decided", &v->decided);
        print_edition("proposal", &v->proposal);
        (void)fputc('\n', stderr);
    }
}

static void require(bool holds, const char *what)
{
    if (!holds) {
        (void)fprintf(stderr, "seed %llu, at %lld ms: expected that %s\n",
                      (unsigned long long)world.seed, (long long)world.now_ms, what);
        print_peers();
        exit(1);
    }
}

static uint32_t below(uint32_t bound)
{
    return (uint32_t)fly_rng_below(&world.rng, bound);
}

static bool has_rows(void *node, const struct file_digest *digest)
{
    return ((struct node *)node)->rows[digest->bytes[0]];
}

static bool is_removed(void *node, const struct file_voter *voter)
{
    return ((struct node *)node)->knows_removal[voter->slice];
}

static struct file_votes *votes(struct node *n)
{
    return &n->agreement.peers[0]->votes;
}

/* Gossip reaches each node at another time. */
static void learn_members(struct node *n)
{
    struct agreement *a = &n->agreement;

    a->peer_count = 1;
    a->source = 0;
    for (uint32_t i = 0; i < world.count; i++) {
        n->peers[i].id.bytes[0] = (uint8_t)(i + 1);
        n->peers[i].slice = i;
        n->knows_removal[i] = world.nodes[i].removed;
        if (&world.nodes[i] != n && !world.nodes[i].removed) {
            a->peers[a->peer_count++] = &n->peers[i];
        }
    }
}

static void confirm(struct node *n)
{
    for (uint32_t i = 0; i < NODES; i++) {
        n->peers[i].fresh = n->polls[i].fresh = &world.nodes[i] == n;
    }
    n->owed_version = world.latest.version;
}

static void start(struct node *n)
{
    struct file_peer *self = &n->peers[n - world.nodes];

    memset(n->peers, 0, sizeof n->peers);
    memset(n->polls, 0, sizeof n->polls);
    memset(n->rows, 0, sizeof n->rows);
    n->generation++;
    n->disk.incarnation = n->has_written ? n->disk.incarnation : n->generation;
    n->rows[n->disk.decided.digest.bytes[0]] = n->rows[n->disk.proposal.digest.bytes[0]] = true;
    n->up = self->answers = true;
    n->writing = false;
    self->votes = n->disk;
    n->agreement = (struct agreement){.peers = {self},
                                      .knows_all_peers = true,
                                      .has_rows = has_rows,
                                      .is_removed = is_removed,
                                      .user = n};
    fly_rng_seed(&n->agreement.rng, fly_rng_next(&world.rng));
    learn_members(n);
    confirm(n);
}

static void lose_copy(struct node *n, bool keeps_mark)
{
    struct file_votes left = {.incarnation = 0};

    if (keeps_mark) {
        file_votes_latest(&n->disk, &left.lost_serial, &left.lost_version);
    }
    n->disk = left;
    n->has_written = false;
    start(n);
}

static void finish_write(struct node *n)
{
    const struct file_edition *e = &n->next.decided;

    require(has_rows(n, &e->digest) || e->serial == 0, "a peer has the rows of its edition");
    require(e->serial < SERIALS, "the voters stop changing");
    require(world.decided_ids[e->serial] == 0 || world.decided_ids[e->serial] == e->id,
            "each serial has one edition");
    world.decided_ids[e->serial] = e->id;
    if (e->serial > world.latest.serial) {
        require(e->version > world.latest.version ||
                    (e->version == world.latest.version &&
                     file_digest_equal(&e->digest, &world.latest.digest)),
                "only a later version changes the rows");
        world.latest = *e;
    }
    *votes(n) = n->disk = n->next;
    n->writing = false;
    n->has_written = true;
}

static void advance_poll(struct node *n, uint32_t to)
{
    struct poll *poll = &n->polls[to];

    if (poll->state == ANSWERED) {
        n->peers[to] = poll->answer;
        n->peers[to].fresh = poll->fresh;
        poll->state = IDLE;
    } else if (n->cut[to] || !world.nodes[to].up) {
        n->peers[to].answers = false;
        poll->state = IDLE;
    } else if (poll->state == SENT) {
        poll->answer = world.nodes[to].peers[to];
        poll->state = ANSWERED;
    } else {
        poll->fresh = true;
        poll->state = SENT;
    }
}

static void work(void)
{
    struct node *n = &world.nodes[below(world.count)];
    struct agreement *a = &n->agreement;
    const uint32_t index = below(a->peer_count + 1);

    world.now_ms += 5;
    if (!n->up) {
        return;
    }
    if (index > 0 && index < a->peer_count) {
        advance_poll(n, a->peers[index]->slice);
    } else if (n->writing) {
        finish_write(n);
    } else if (index == 0) {
        n->writing = agreement_step(a, world.now_ms, &n->next);
    } else if (a->source != 0) {
        const uint32_t from = a->peers[a->source]->slice;
        n->rows[a->wanted.bytes[0]] |=
            !n->cut[from] && world.nodes[from].up && has_rows(&world.nodes[from], &a->wanted);
    }
    require(votes(n)->decided.version >= n->owed_version || agreement_standing(a) != FILE_CURRENT,
            "an outdated copy does not count as current");
}

static void apply(struct node *n, bool despite_damage)
{
    n->rows[++world.files] = true;
    n->agreement.wish = (struct file_wish){.present = true,
                                           .despite_damage = despite_damage,
                                           .replaces = votes(n)->decided.version,
                                           .digest = {{world.files}}};
}

static bool keeps_majority(const struct file_edition *e, const struct node *victim)
{
    uint32_t intact = 0;

    for (uint32_t i = 0; i < e->voter_count; i++) {
        const struct node *n = &world.nodes[e->voters[i].slice];
        intact += n != victim && !n->removed && n->has_written &&
                  n->disk.incarnation == e->voters[i].incarnation;
    }
    return 2 * intact >= e->voter_count;
}

/* Nothing can save a file once a majority of its voters is gone. */
static bool may_lose(const struct node *victim)
{
    bool may = world.latest.serial != 0;

    for (uint32_t i = 0; i < world.count; i++) {
        const struct node *n = &world.nodes[i];
        may = may && (n->removed || (keeps_majority(&n->disk.decided, victim) &&
                                     keeps_majority(&n->disk.proposal, victim) &&
                                     (!n->writing || keeps_majority(&n->next.proposal, victim))));
    }
    return may;
}

static void disturb(void)
{
    struct node *n = &world.nodes[below(world.count)];
    const uint32_t kind = below(40);

    if (n->removed) {
        return;
    }
    if (!n->up) {
        start(n);
    } else if (kind < 12 && world.files < FILES - 8) {
        apply(n, false);
    } else if (kind < 18) {
        confirm(n);
    } else if (kind < 24) {
        learn_members(n);
    } else if (kind < 32) {
        for (uint32_t i = 0; i < NODES; i++) {
            n->cut[i] = kind < 27 && below(2) == 0;
        }
    } else if (kind < 36) {
        n->up = false;
    } else if (kind == 36 && world.count < NODES) {
        start(&world.nodes[world.count++]);
    } else if (kind == 37 && may_lose(n)) {
        lose_copy(n, below(2) == 0);
    } else if (kind == 38 && may_lose(n)) {
        n->up = false;
        n->removed = true;
    } else {
        n->agreement.wish.present = false;
    }
}

/* A proposer may name voters of whose loss it has not heard, so two tolerable losses can add up to
 * a majority. The peers then rightly report damage. */
static bool all_have(enum file_standing standing, uint64_t version)
{
    const bool may_be_damaged = !keeps_majority(&world.latest, NULL);

    for (uint32_t i = 0; i < world.count; i++) {
        struct node *n = &world.nodes[i];
        const enum file_standing found = agreement_standing(&n->agreement);
        const bool fits = found == standing || (found == FILE_DAMAGED && may_be_damaged);
        if (n->up && (!fits || votes(n)->decided.version < version)) {
            return false;
        }
    }
    return true;
}

static void settle(enum file_standing standing, uint64_t version, const char *what)
{
    for (int quiet = 0, steps = 0; quiet < 20; steps += 100) {
        require(steps < CALM_STEPS, what);
        for (int i = 0; i < 100; i++) {
            work();
        }
        quiet = all_have(standing, version) ? quiet + 1 : 0;
    }
}

static void apply_and_settle(struct node *n, bool despite_damage)
{
    apply(n, despite_damage);
    settle(FILE_CURRENT, world.latest.version + 1, "an applied file reaches every peer");
    require(world.latest.digest.bytes[0] == world.files, "the applied file is the latest");
}

/* One peer misses a version, and all others then lose their copies. */
static void lose_majority(struct node *admin, struct node *survivor)
{
    survivor->up = false;
    apply_and_settle(admin, false);
    for (uint32_t i = 0; i < world.count; i++) {
        if (world.nodes[i].up) {
            lose_copy(&world.nodes[i], true);
        }
    }
    start(survivor);
    settle(FILE_DAMAGED, world.latest.version - 1, "the peers report a lost version");
    apply(admin, false);
    settle(FILE_DAMAGED, world.latest.version - 1, "a repair needs a confirmation");
    apply_and_settle(admin, true);
}

static void run(uint64_t seed)
{
    struct node *left[NODES];
    uint32_t count = 0;

    memset(&world, 0, sizeof world);
    world.seed = seed;
    fly_rng_seed(&world.rng, seed);
    world.count = 1 + below(5);
    for (uint32_t i = 0; i < world.count; i++) {
        start(&world.nodes[i]);
    }
    for (uint32_t i = 0, calm = 10 + below(100); i < FAULTY_STEPS; i++) {
        work();
        if (below(calm) == 0) {
            disturb();
        }
    }
    versions_under_faults += world.latest.version;
    for (uint32_t i = 0; i < world.count; i++) {
        struct node *n = &world.nodes[i];
        if (!n->removed) {
            left[count++] = n;
            memset(n->cut, 0, sizeof n->cut);
            n->agreement.wish.present = false;
            (n->up ? learn_members : start)(n);
        }
    }
    require(count > 0, "a peer is left");
    settle(FILE_CURRENT, world.latest.version, "every peer gets the latest file");
    apply_and_settle(left[0], !keeps_majority(&world.latest, NULL));
    require(world.latest.voter_count == count, "exactly the remaining peers vote");
    if (count >= 3) {
        lose_majority(left[0], left[1]);
    }
}

int main(int argc, char **argv)
{
    const uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    const uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;

    for (uint64_t seed = first; seed < first + count; seed++) {
        run(seed);
    }
    (void)printf("%llu versions were decided under faults\n",
                 (unsigned long long)versions_under_faults);
    require(count < 10 || versions_under_faults > count, "the faults leave room for decisions");
    return 0;
}
