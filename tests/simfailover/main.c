/*
 * sim_failover [--seed FIRST] [--seeds COUNT] [--verbose] - etcd's membership, leases and the app
 * reconciler together, through restarts, upgrades, shutdowns, removals, crashes and partitions.
 *
 * Safety: a volume has one writer, a replica with a lease runs once, and a planned event loses no
 * write. Availability: no healthy host loses its lease, an app with a quorum and a current copy
 * serves again within 30 s, and protection comes back by itself.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "tests/simfailover/cluster.h"

enum { EPISODES = 6, ARENA_BYTES = 64 << 20, COVERING_SEEDS = 40 };

static void deploy(struct cluster *c, int app)
{
    static char *volumes[] = {TEXT("data")};
    Fly__V1__ChangeAppRequest q = FLY__V1__CHANGE_APP_REQUEST__INIT;
    Fly__V1__AppRollout rollout = FLY__V1__APP_ROLLOUT__INIT;
    Fly__V1__AppRelease release = FLY__V1__APP_RELEASE__INIT;
    Fly__V1__AppProcess process = FLY__V1__APP_PROCESS__INIT;
    Fly__V1__AppProcess *processes[] = {&process};
    uint32_t slice = (uint32_t)between(c, 1, (int)c->w.count);

    process.name = TEXT("main");
    process.digest = TEXT("d1");
    process.release = release.number = 1;
    process.count = process.cores = 1;
    process.memory_bytes = VM_MEMORY;
    if (app == SHOP) {
        process.volumes = volumes;
        process.n_volumes = 1;
        process.slice = slice;
        c->w.hosts[slice - 1].disk.live = true;
    } else {
        release.failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
        release.failover_s = FAILOVER_S;
    }
    release.processes = processes;
    release.n_processes = 1;
    rollout.release = &release;
    rollout.timeout_ms = rollout.command_timeout_ms = 60 * SECOND;
    q.change = FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY;
    q.rollout = &rollout;
    q.staged = &slice;
    q.n_staged = 1;
    check(&c->w, coordinator_change(c, app, &q), "the deploy is refused");
    c->has[app] = true;
    await_protection(c);
}

static void add_standby(struct cluster *c)
{
    Fly__V1__ChangeAppRequest q = FLY__V1__CHANGE_APP_REQUEST__INIT;
    Fly__V1__StandbyChange change = FLY__V1__STANDBY_CHANGE__INIT;

    q.change = FLY__V1__APP_CHANGE__APP_CHANGE_STANDBY;
    q.standby = &change;
    change.action = FLY__V1__STANDBY_ACTION__STANDBY_ACTION_ON;
    change.volume = TEXT("data");
    change.failover_s = FAILOVER_S;
    check(&c->w, coordinator_change(c, SHOP, &q), "the standby is refused");
    await_protection(c);
}

static void run(struct cluster *c)
{
    fly_rng_seed(&c->w.rng, c->w.seed);
    c->w.now_ms = 60 * SECOND;
    c->w.count = c->w.seed % 4 == 0 ? 4 : 3;
    c->rotation = (unsigned)between(c, 0, HOSTS_MAX - 1);
    c->w.stored = record_of(c, NULL);
    for (int i = 0; i < HOSTS_MAX; i++) {
        c->w.hosts[i].slice = (uint32_t)i + 1;
        c->w.hosts[i].disk.record = c->w.stored;
        c->peers[i].leader = NOBODY;
    }
    for (int i = 0; i < (int)c->w.count; i++) {
        start_node(c, i);
    }
    await_protection(c);
    if (c->w.seed % 5 != 0) {
        deploy(c, SHOP);
        add_standby(c);
    }
    if (c->w.seed % 5 <= 2) {
        deploy(c, WORKER);
    }
    for (int i = 0; i < EPISODES; i++) {
        play_episode(c);
    }
}

static bool report(uint64_t seeds, const struct counts *n, const struct tally *t)
{
    (void)printf("%" PRIu64 " seeds: %" PRIu64 " episodes, %" PRIu64 " moves, %" PRIu64
                 " failovers, %" PRIu64 " replicas given up, %" PRIu64 " members kept, %" PRIu64
                 " stores shrunk, %" PRIu64 " inherited, %" PRIu64 " suspensions, %" PRIu64
                 " moves home\n",
                 seeds, t->episodes, n->moves, n->failovers, t->successions, t->kept, t->shrunk,
                 t->inherited, t->suspensions, t->homes);
    return n->moves > 0 && n->failovers > 0 && t->successions > 0 && t->kept > 0 && t->shrunk > 0 &&
           t->inherited > 0 && t->suspensions > 0 && t->homes > 0;
}

int main(int argc, char **argv)
{
    static struct cluster cluster;
    uint64_t first = 1;
    uint64_t seeds = 1;
    bool verbose = false;
    struct counts counts = {0};
    struct tally tally = {0};

    for (int i = 1; i < argc; i++) {
        const bool is_seed = strcmp(argv[i], "--seed") == 0;
        if (strcmp(argv[i], "--verbose") == 0) {
            verbose = true;
        } else if (i + 1 < argc && (is_seed || strcmp(argv[i], "--seeds") == 0)) {
            *(is_seed ? &first : &seeds) = strtoull(argv[++i], NULL, 10);
        } else {
            (void)fputs("usage: sim_failover [--seed FIRST] [--seeds COUNT] [--verbose]\n", stderr);
            return 64;
        }
    }
    void *memory = aligned_alloc(16, ARENA_BYTES);
    FLY_CHECK(memory != NULL);
    for (uint64_t i = 0; i < seeds; i++) {
        memset(&cluster, 0, sizeof cluster);
        cluster.w.seed = first + i;
        cluster.w.counts = &counts;
        cluster.verbose = verbose;
        cluster.arena = fly_arena_over(memory, ARENA_BYTES);
        cluster.tally = &tally;
        run(&cluster);
    }
    free(memory);
    return report(seeds, &counts, &tally) || seeds < COVERING_SEEDS ? 0 : 1;
}
