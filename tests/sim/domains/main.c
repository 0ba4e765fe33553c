/*
 * sim_domains [--seed FIRST] [--seeds COUNT] - the users and the faults of each run.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "tests/sim/domains/world.h"

enum { BUSY_TURN_MS = 20000, COVERING_SEEDS = 40 };

static Fly__V1__AppProcess web = {.name = "web", .web = true};
static Fly__V1__AppProcess *processes[] = {&web};
static Fly__V1__AppRelease release = {.processes = processes, .n_processes = 1};

static uint64_t pick(struct world *w, uint64_t bound)
{
    return fly_rng_below(&w->rng, bound);
}

static void destroy_or_deploy(struct world *w, size_t index)
{
    Fly__V1__App *app = &w->apps[index];

    app->revision++;
    app->current = app->current != NULL ? NULL : &release;
    if (app->current == NULL) {
        app->generation++;
        memset(&w->claims[index * NAMES], 0, NAMES * sizeof w->claims[0]);
    }
}

static void note_change(struct world *w, const struct node *n, size_t app, size_t name,
                        const Fly__V1__ChangeDomainRequest *q)
{
    struct claim *c = &w->claims[app * NAMES + name];
    const Fly__V1__DomainRecord *r =
        domain_find(&n->set, world_names[name], w->apps[app].owner, w->apps[app].name)->record;
    const bool removes = q->change == FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE;

    if (r->change_id != q->id) { /* nothing was to do */
        return;
    }
    c->begun_count = 0;
    if (r->app_generation == w->apps[app].generation) {
        c->wanted = !removes;
        c->removed = removes;
        c->secure = c->secure && !removes;
    }
}

/* A stale peer may change a claim that was removed elsewhere, which then returns with its age. */
static void forget_security(struct world *w, const struct node *n, size_t app, size_t name)
{
    const struct domain_entry *entry =
        domain_find(&n->set, world_names[name], w->apps[app].owner, w->apps[app].name);

    for (size_t i = 0;
         entry != NULL && entry->live && !claim_of(w, entry->record)->secure && i < KEYS; i++) {
        w->claims[i].secure = false;
    }
}

static void act_as_user(struct world *w)
{
    static char *credentials[] = {"HETZNER_API_KEY=secret"};
    static const Fly__V1__DomainChange changes[] = {
        FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD,
        FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_REMOVE, FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_RENEW};
    Fly__V1__ChangeDomainRequest q = FLY__V1__CHANGE_DOMAIN_REQUEST__INIT;
    struct node *n = cluster_coordinator(w, w->nodes[pick(w, w->peers)].side);
    const size_t app = pick(w, APPS);
    const size_t name = pick(w, NAMES);

    q.change = changes[pick(w, FLY_ARRAY_COUNT(changes))];
    q.name = world_names[name];
    q.id = fly_rng_next(&w->rng) | 1;
    if (q.change == FLY__V1__DOMAIN_CHANGE__DOMAIN_CHANGE_ADD && pick(w, 2) == 0) {
        q.method = FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS;
        q.dns_provider = "hetzner";
        q.dns_env = credentials;
        q.n_dns_env = 1;
    }
    if (n == NULL) {
        return;
    }
    if (w->faulty) {
        forget_security(w, n, app, name);
    }
    if (cluster_change(n, app, &q, pick(w, 10) == 0)) {
        note_change(w, n, app, name, &q);
    } else {
        w->counts->refused++;
    }
}

static void inject_fault(struct world *w)
{
    struct node *n = &w->nodes[pick(w, w->peers + 1)];

    if (!n->up) {
        n->up = true;
    } else if (pick(w, 3) == 0) {
        cluster_crash(n);
    } else {
        n->side = (unsigned)pick(w, 2);
    }
}

static void turn(struct world *w, int64_t step_ms)
{
    w->now_ms += step_ms;
    cluster_turn(w);
    check_claims(w);
}

static void run_busy_phase(struct world *w)
{
    for (const int64_t until_ms = w->now_ms + 3 * HOUR_MS; w->now_ms < until_ms;) {
        if (pick(w, 4) == 0) {
            act_as_user(w);
        }
        if (pick(w, 60) == 0) {
            destroy_or_deploy(w, pick(w, APPS));
        }
        if (pick(w, 60) == 0) {
            w->broken[pick(w, NAMES)] = pick(w, 2) == 0;
        }
        if (w->faulty && pick(w, 8) == 0) {
            inject_fault(w);
        }
        turn(w, BUSY_TURN_MS);
    }
}

static bool is_ordering(const struct node *n)
{
    return n != NULL && n->jobs[0].begun != NULL;
}

static void heal(struct world *w)
{
    for (size_t i = 0; i <= w->peers; i++) {
        w->nodes[i].up = true;
        w->nodes[i].side = 0;
    }
}

/* With crashes, the coordinator often dies during an order, and stays away for up to a lifetime. */
static void run_renewal_phase(struct world *w, bool crashes)
{
    const int64_t since_ms = w->now_ms;
    int64_t returns_ms = 0;

    while (w->now_ms < since_ms + 2 * LIFETIME_MS) {
        struct node *coordinator = cluster_coordinator(w, 0);
        if (w->now_ms >= returns_ms) {
            heal(w);
        }
        if (crashes && w->now_ms >= returns_ms && is_ordering(coordinator) && pick(w, 3) == 0) {
            cluster_crash(coordinator);
            returns_ms = w->now_ms + (int64_t)pick(w, w->peers > 1 ? LIFETIME_MS : HOUR_MS);
        }
        turn(w, is_ordering(coordinator) ? MINUTE_MS : 5 * MINUTE_MS);
        if (w->now_ms > since_ms + 12 * HOUR_MS) {
            check_certificates(w);
        }
    }
}

static void run(uint64_t seed, struct counts *total)
{
    static const size_t sizes[] = {1, 2, 3, 5};
    static char *const names[APPS][2] = {{"a", "ada"}, {"b", "bob"}, {"c", "ada"}};
    struct counts counts = {0};
    struct world *w = calloc(1, sizeof *w);
    const bool faulty = seed / FLY_ARRAY_COUNT(sizes) % 4 != 0;

    FLY_CHECK(w != NULL);
    w->seed = seed;
    w->counts = &counts;
    w->now_ms = 1000 * LIFETIME_MS;
    w->peers = sizes[seed % FLY_ARRAY_COUNT(sizes)];
    w->faulty = faulty;
    fly_rng_seed(&w->rng, seed);
    for (size_t i = 0; i < APPS; i++) {
        fly__v1__app__init(&w->apps[i]);
        w->apps[i].name = names[i][0];
        w->apps[i].owner = names[i][1];
        destroy_or_deploy(w, i);
    }
    cluster_init(w);
    run_busy_phase(w);
    heal(w);
    for (const int64_t until_ms = w->now_ms + HOUR_MS; w->now_ms < until_ms;) {
        turn(w, MINUTE_MS);
    }
    w->faulty = false;
    run_renewal_phase(w, faulty);
    heal(w);
    turn(w, MINUTE_MS);
    turn(w, MINUTE_MS);
    check_end(w);
    cluster_fini(w);
    free(w);
    total->issued += counts.issued;
    total->failed += counts.failed;
    total->interrupted += counts.interrupted;
    total->refused += counts.refused;
    total->conflicts += counts.conflicts;
    total->orphans += counts.orphans;
}

int main(int argc, char **argv)
{
    uint64_t first = 1;
    uint64_t seeds = 1;
    struct counts c = {0};

    for (int i = 1; i < argc; i += 2) {
        const bool is_seed = strcmp(argv[i], "--seed") == 0;
        if (i + 1 == argc || (!is_seed && strcmp(argv[i], "--seeds") != 0)) {
            (void)fputs("usage: sim_domains [--seed FIRST] [--seeds COUNT]\n", stderr);
            return 64;
        }
        *(is_seed ? &first : &seeds) = strtoull(argv[i + 1], NULL, 10);
    }
    for (uint64_t i = 0; i < seeds; i++) {
        run(first + i, &c);
    }
    (void)printf("%" PRIu64 " seeds: %" PRIu64 " orders succeeded, %" PRIu64 " failed, %" PRIu64
                 " were interrupted; %" PRIu64 " refusals, %" PRIu64
                 " runs with conflicts, %" PRIu64 " domains of destroyed apps\n",
                 seeds, c.issued, c.failed, c.interrupted, c.refused, c.conflicts, c.orphans);
    const bool covers = c.issued > 0 && c.failed > 0 && c.interrupted > 0 && c.refused > 0 &&
                        c.conflicts > 0 && c.orphans > 0;
    return covers || seeds < COVERING_SEEDS ? 0 : 1;
}
