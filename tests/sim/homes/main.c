/*
 * sim_homes - runs the real search and claims of home.c against modelled slices, one queue a seed.
 *
 * Peers join, stop, restart and are forgotten. Each node learns of a join at its own time. Probes
 * and answers are delayed or lost, edges lose their caches, and claims expire. Every fourth seed
 * starts with a queue that an older version split. Usage: sim_homes [SEEDS]
 */
#include <stdio.h>
#include <stdlib.h>

#include "node/slice/core/queue/home.h"
#include "proto/base/rng.h"

enum { SLICES = 5, EDGES = 4, STEPS = 1500, JOB_KEYS = 6, SCHEDULES = 2, LIMIT = 4 };
enum { FOUNDER = 1, JOBS = (1 << JOB_KEYS) - 1 };

struct slice {
    bool member;
    bool down;
    uint32_t view; /* a bit for each slice */
    uint32_t keys; /* a bit for each job key, then for each schedule name */
    uint32_t jobs_max;
    struct home_key key;
};

/* An edge has one request at a time. */
struct edge {
    enum { IDLE, SEARCHING, SENDING } phase;
    uint32_t view;
    uint32_t cached;
    uint32_t key;
    bool began_full;
    enum { QUIET, PROBE, ANSWER } wire[SLICES + 1];
    struct home_report reports[SLICES + 1];
    uint32_t views[SLICES + 1];
    struct home_search search;
};

static struct world {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    bool split;
    bool calm;
    uint32_t joined;
    uint32_t served;
    struct slice slices[SLICES + 1];
    struct edge edges[EDGES];
} world;
static struct home_claims claims; /* keys include the slice, so all leaders share the table */

static uint32_t below(uint32_t bound)
{
    return (uint32_t)fly_rng_below(&world.rng, bound);
}

static void require(bool holds, const char *violation)
{
    if (!holds) {
        (void)printf("seed %llu: violation: %s\n", (unsigned long long)world.seed, violation);
        exit(1);
    }
}

static bool stores(const struct slice *s)
{
    return s->member && (s->keys != 0 || s->jobs_max != 0);
}

static uint32_t open_jobs(uint32_t keys)
{
    return (uint32_t)__builtin_popcount(keys & JOBS);
}

/* Returns the keys of all slices. */
static uint32_t check_slices(void)
{
    uint32_t keys = 0;
    uint32_t holders = 0;

    for (uint32_t i = 1; i <= SLICES; i++) {
        const struct slice *s = &world.slices[i];
        if (stores(s)) {
            require((keys & s->keys & JOBS) == 0, "a key made two jobs");
            require((keys & s->keys) == 0, "a cron schedule exists twice");
            keys |= s->keys;
        }
        /* a worker may be waiting wherever a claim is confirmed */
        holders += stores(s) || (s->member && home_claimed(&claims, &s->key, world.now_ms, 0));
    }
    require(holders <= (world.split ? 2U : 1U), "the queue has a second home");
    return keys;
}

static uint32_t list_view(uint32_t view, uint32_t out[static SLICES])
{
    uint32_t count = 0;

    for (uint32_t i = 1; i <= SLICES; i++) {
        if ((view >> i & 1) != 0 && world.slices[i].member) {
            out[count++] = i;
        }
    }
    return count;
}

static void begin(struct edge *e)
{
    uint32_t known[SLICES];

    e->search = (struct home_search){.intent = (enum home_intent)below(HOME_CONFIGURE + 1),
                                     .known_parts = world.split ? 2 : 0,
                                     .target = e->cached};
    (void)fly_copy_string(e->search.queue, WORK_NAME_SIZE, world.slices[FOUNDER].key.queue);
    e->key = e->search.intent == HOME_PUT         ? 1U << below(JOB_KEYS)
             : e->search.intent == HOME_CONFIGURE ? 1U << (JOB_KEYS + below(SCHEDULES))
                                                  : 0;
    e->began_full = world.split && open_jobs(check_slices()) >= LIMIT;
    for (uint32_t i = list_view(e->view, known); i-- > 0;) {
        home_add_slice(&e->search, known[i]);
    }
    e->phase = e->cached != 0 ? SENDING : SEARCHING;
}

static void deliver(struct edge *e, uint32_t tag)
{
    const struct slice *s = &world.slices[tag];
    uint32_t known[SLICES];

    if (!s->member || s->down || (!world.calm && below(60) == 0)) {
        e->wire[tag] = QUIET;
    } else if (e->wire[tag] == PROBE) {
        e->reports[tag] = (struct home_report){.open_jobs = open_jobs(s->keys),
                                               .jobs_max = s->jobs_max,
                                               .holds = stores(s),
                                               .configured = s->jobs_max != 0,
                                               .has_jobs = s->keys != 0,
                                               .has_ready = open_jobs(s->keys) > 0,
                                               .has_key = (s->keys & e->key) != 0};
        home_probe(&claims, &s->key, e->search.step, e->search.reservation, world.now_ms,
                   &e->reports[tag]);
        e->views[tag] = s->view;
        e->wire[tag] = ANSWER;
    } else {
        home_answer(&e->search, tag, &e->reports[tag], known, list_view(e->views[tag], known));
        e->wire[tag] = QUIET;
    }
}

static void search(struct edge *e)
{
    for (uint32_t i = 0, first = below(SLICES); i < SLICES; i++) {
        if (e->wire[1 + (first + i) % SLICES] != QUIET) {
            deliver(e, 1 + (first + i) % SLICES);
            return;
        }
    }
    const enum home_outcome outcome = home_decide(&e->search);
    if (outcome == HOME_CONTINUE) {
        for (uint32_t tag = 0; (tag = home_next_probe(&e->search)) != 0;) {
            e->wire[tag] = PROBE;
        }
        return;
    }
    if (world.split && e->search.intent == HOME_LIST) {
        require(outcome == HOME_UNREACHABLE || e->search.parts == 2, "a listing misses jobs");
    }
    e->phase = outcome == HOME_FOUND ? SENDING : IDLE;
    e->cached = outcome == HOME_FOUND && !world.split ? e->search.target : 0;
}

static void serve(struct edge *e)
{
    struct slice *s = &world.slices[e->search.target];

    e->phase = IDLE;
    if (!s->member || s->down ||
        (!stores(s) && !home_claimed(&claims, &s->key, world.now_ms, HOME_CLAIM_MS))) {
        e->cached = 0;
        return;
    }
    world.served++;
    if (e->search.intent == HOME_PUT && (s->keys & e->key) == 0) {
        if (s->jobs_max != 0 && open_jobs(s->keys) >= s->jobs_max) {
            return;
        }
        require(!e->began_full, "a full queue took a job");
    }
    s->keys |= e->key;
}

static void join(void)
{
    if (world.joined < SLICES) {
        struct slice *s = &world.slices[++world.joined];
        s->member = true;
        s->view = 1U << FOUNDER | 1U << world.joined;
        s->key.slice = world.joined;
        (void)snprintf(s->key.queue, WORK_NAME_SIZE, "q%llu", (unsigned long long)world.seed);
    }
}

static void disturb(void)
{
    struct slice *s = &world.slices[1 + below(world.joined)];
    const uint32_t news = 1U << (1 + below(world.joined));
    const uint32_t what = below(100);

    if (what < 6) {
        join();
    } else if (what < 45) {
        s->view |= news;
    } else if (what < 65) {
        world.edges[below(EDGES)].view |= news;
    } else if (what < 70) {
        world.edges[below(EDGES)] = (struct edge){.view = 1U << FOUNDER};
    } else if (what < 72) {
        s->down = true;
        s->key.term++;
    } else if (what < 74 && s->down && s->key.slice != FOUNDER && !world.split) {
        s->member = false;
    } else if (what < 85 && !world.split) { /* the queue empties, and time passes */
        s->keys = 0;
        world.now_ms += below(2 * HOME_CLAIM_MS);
    } else {
        s->down = false;
    }
}

/* Bursts let one edge overtake another by a whole search. */
static void run_steps(uint32_t steps)
{
    struct edge *e = &world.edges[0];

    for (uint32_t i = 0; i < steps; i++) {
        e = below(1 + (uint32_t)(world.seed % 13)) == 0 ? &world.edges[below(EDGES)] : e;
        if (!world.calm && below(6) == 0) {
            disturb();
        } else if (e->phase == IDLE) {
            begin(e);
        } else if (e->phase == SEARCHING) {
            search(e);
        } else {
            serve(e);
        }
        (void)check_slices();
    }
}

static void run_seed(uint64_t seed)
{
    world = (struct world){.seed = seed, .split = seed % 4 == 0};
    claims.used = 0;
    fly_rng_seed(&world.rng, seed);
    join();
    for (uint32_t i = 0; i < EDGES; i++) {
        world.edges[i].view = 1U << FOUNDER;
    }
    if (world.split) {
        join();
        world.slices[FOUNDER].view = world.slices[2].view;
        world.slices[FOUNDER].keys = 1;
        world.slices[2].keys = 2 | 1U << JOB_KEYS;
        world.slices[1 + below(2)].jobs_max = LIMIT;
    }
    run_steps(STEPS);
    world.calm = true;
    world.served = 0;
    for (uint32_t i = 1; i <= SLICES; i++) {
        world.slices[i].down = false;
    }
    run_steps(STEPS / 3);
    require(world.served > 0, "a healthy cluster serves no request");
}

int main(int argc, char **argv)
{
    const unsigned long seeds = argc > 1 ? strtoul(argv[1], NULL, 10) : 5000;

    for (unsigned long seed = 1; seed <= seeds; seed++) {
        run_seed(seed);
    }
    (void)printf("%lu seeds passed\n", seeds);
    return 0;
}
