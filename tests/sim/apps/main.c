/*
 * sim_apps - the app reconciler (node/platform/apps/core) in a simulated cluster.
 *
 *   sim_apps [--seed S] [--seeds N] [--cover] [--verbose]
 *
 * A violation prints the command that replays it, and exits with 1. --cover also fails if one of
 * the cases in cover.h never arose.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/sim/apps/parts.h"

enum {
    BEGIN_MS = 1000,
    FAULTY_MS = 120000,  /* users and faults are active */
    FROZEN_MS = 60000,   /* then the last faults persist */
    RECOVERY_MS = 90000, /* and then the whole cluster is up */
    ARENA_SIZE = 128 << 20,
};

static char replay[64];

static void name_seed(int signal_number)
{
    (void)signal_number;
    _Exit(write(STDOUT_FILENO, replay, strlen(replay)) > 0 ? 1 : 2);
}

static void create_cluster(struct world *w)
{
    static const int sizes[] = {1, 2, 2, 3, 3, 3, 5, 5};
    static const enum cover_point points[] = {[1] = COVER_ONE_PEER,
                                              [2] = COVER_TWO_PEERS,
                                              [3] = COVER_THREE_PEERS,
                                              [5] = COVER_FIVE_PEERS};

    w->peer_count = sizes[w->seed % FLY_ARRAY_COUNT(sizes)];
    w->node_count = w->peer_count + chance(w, 300);
    w->etcd = w->peer_count >= 3 && chance(w, 650);
    w->host_cores =
        w->seed % 5 == 4 ? (uint32_t)between(w, 1, w->peer_count < 3 ? 2 : 1) : HOST_CORES;
    w->user_count = (int)between(w, 1, USERS_MAX);
    for (unsigned fault = 0, faulty = chance(w, w->host_cores < HOST_CORES ? 500 : 880);
         fault < FAULTS && faulty; fault++) {
        w->faults |= (unsigned)chance(w, fault <= FAULT_PARTITION ? 500 : 250) << fault;
    }
    w->one_outage = chance(w, 200);
    w->fault_ms = between(w, 0, 25000);
    for (int i = 0; i < w->node_count; i++) {
        struct node *n = &w->nodes[i];
        (void)snprintf(n->name, sizeof n->name, "n%d", i);
        n->peer = i < w->peer_count;
        n->runs = n->peer && (i > 0 || w->peer_count == 1 || chance(w, 850));
        n->skew_ms = between(w, -2000, 2000);
        n->up = true;
        w->machines[i].leader = NOBODY;
    }
    for (int i = 0; i < w->node_count; i++) {
        node_start(w, i);
    }
    for (int app = 0; app < APPS; app++) {
        w->apps[app].name = app == 0 ? "shop" : "blog";
        if (chance(w, 300) && w->host_cores == HOST_CORES) {
            users_start_legacy_app(w, app);
        }
    }
    cover(points[w->peer_count]);
    cover_if(w->etcd, COVER_ETCD);
    cover_if(w->faults == 0, COVER_FAULTLESS);
}

static void tick(struct world *w, bool has_users)
{
    const int first = pick(w, w->node_count);

    w->now_ms += TICK_MS;
    for (int i = 0; i < w->user_count; i++) {
        user_tick(w, &w->users[i], has_users);
    }
    for (int i = 0; i < w->node_count; i++) {
        const int node = (first + i) % w->node_count;
        if (node_is_awake(w, node)) {
            membership_tick(w, node);
            records_tick(w, node);
            coordinator_tick(w, node);
            hosts_tick(w, node);
        }
    }
    for (int host = 0; host < w->node_count; host++) {
        if (w->nodes[host].runs) {
            machine_tick(w, host);
        }
    }
    check_programs(w);
    if (node_is_awake(w, first) && chance(w, 100)) {
        check_status(w, first, pick(w, APPS));
    }
}

static void run_seed(struct world *w)
{
    const int64_t users_end_ms = chance(w, 250) ? FAULTY_MS / 5 : INT64_MAX;

    create_cluster(w);
    while (w->now_ms < BEGIN_MS + FAULTY_MS) {
        faults_tick(w);
        tick(w, w->now_ms > 3 * BEGIN_MS && w->now_ms < users_end_ms);
    }
    faults_freeze(w);
    w->host_cores = w->faults != 0 ? HOST_CORES : w->host_cores; /* so that replicas can heal */
    while (w->now_ms < BEGIN_MS + FAULTY_MS + FROZEN_MS) {
        tick(w, false);
    }
    for (int app = 0; app < APPS; app++) {
        check_healing(w, app);
    }
    faults_end(w);
    while (w->now_ms < BEGIN_MS + FAULTY_MS + FROZEN_MS + RECOVERY_MS) {
        tick(w, false);
    }
    for (int app = 0; app < APPS; app++) {
        check_end(w, app);
    }
}

struct options {
    uint64_t seed;
    uint64_t seeds;
    bool cover;
    bool verbose;
};

static bool parse(int argc, char **argv, struct options *o)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--cover") == 0) {
            o->cover = true;
        } else if (strcmp(argv[i], "--verbose") == 0) {
            o->verbose = true;
        } else if (strcmp(argv[i], "--seed") == 0 && i + 1 < argc) {
            o->seed = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
            o->seeds = strtoull(argv[++i], NULL, 10);
        } else {
            return false;
        }
    }
    return true;
}

int main(int argc, char **argv)
{
    static struct world world;
    static _Alignas(16) uint8_t memory[ARENA_SIZE];
    struct options o = {.seed = 1, .seeds = 1};

    if (!parse(argc, argv, &o)) {
        (void)fprintf(stderr, "usage: sim_apps [--seed S] [--seeds N] [--cover] [--verbose]\n");
        return 64;
    }
    const struct sigaction action = {.sa_handler = name_seed};
    (void)sigaction(SIGSEGV, &action, NULL);
    (void)sigaction(SIGABRT, &action, NULL);
    (void)sigaction(SIGALRM, &action, NULL);
    for (uint64_t seed = o.seed; seed < o.seed + o.seeds; seed++) {
        (void)snprintf(replay, sizeof replay, "signal\nsim_apps --seed %llu\n",
                       (unsigned long long)seed);
        (void)alarm(120); /* ends an endless loop */
        memset(&world, 0, sizeof world);
        world.seed = seed;
        world.verbose = o.verbose;
        world.arena = fly_arena_over(memory, sizeof memory);
        world.now_ms = BEGIN_MS;
        fly_rng_seed(&world.rng, seed);
        run_seed(&world);
    }
    if (o.cover && !cover_report()) {
        return 1;
    }
    printf("ok: %llu seeds\n", (unsigned long long)o.seeds);
    return 0;
}
