/*
 * sim_failover [--seed FIRST] [--seeds COUNT] [--sync] [--stops] [--verbose] - etcd's membership,
 * leases and the app reconciler together, through overlapping restarts, upgrades, shutdowns,
 * removals, crashes and partitions, firewalls for UDP or TCP, blackouts, failed, full and slow
 * disks, dead links, and slow, cordoned and full hosts.
 *
 * Safety: a volume has one writer, a replica with a lease runs once, orderly events lose no write,
 * and a failover loses at most the bound and the lease, and says so. Availability: no healthy host
 * loses its lease, an app with a quorum, a current copy and room serves again within 30 s, an app
 * that is said to survive the loss of a host does, and protection comes back by itself.
 *
 * One dead link never takes the role from a primary that keeps its quorum.
 *
 * With --sync, the shop's standby is synchronous, and no failover loses a synced write.
 *
 * With --stops, all nodes stop, which changes no member, and any two members then serve. The last
 * node of 0.19.0 to stop is lost, and so is the first node before it has a store. The remaining
 * nodes never have two stores, and no slice has two leaders. The slice of a removed peer is served
 * through all of this, and through `store local`.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "tests/sim/failover/cluster.h"

enum { EPISODES = 6, ARENA_BYTES = 64 << 20, COVERING_SEEDS = 40 };

/* Returns the number of processes. The whole shop's main service depends on the cache. */
static size_t describe(const struct cluster *c, int app, uint32_t slice,
                       Fly__V1__AppProcess *out[static SERVICES])
{
    static char *names[SERVICES] = {TEXT("main"), TEXT("files"), TEXT("cache")};
    static char *digests[SERVICES] = {TEXT("d1"), TEXT("d2"), TEXT("d3")};
    static char *volumes[] = {[MAIN] = TEXT("data"), [FILES] = TEXT("uploads")};
    static Fly__V1__AppProcess processes[SERVICES];
    static Fly__V1__Service services[SERVICES];
    static Fly__V1__ServiceDependency cache = FLY__V1__SERVICE_DEPENDENCY__INIT;
    static Fly__V1__ServiceDependency *dependencies[] = {&cache};
    const size_t count = app == SHOP && c->is_whole ? SERVICES : 1;

    for (size_t i = 0; i < count; i++) {
        Fly__V1__AppProcess *p = out[i] = &processes[i];
        fly__v1__app_process__init(p);
        p->name = names[i];
        p->digest = digests[i];
        p->release = p->count = p->cores = 1;
        p->memory_bytes = VM_MEMORY;
        fly__v1__service__init(&services[i]);
        services[i].app = TEXT("shop");
        services[i].process = names[i];
        p->service = count == SERVICES ? &services[i] : NULL;
        if (app == SHOP && i != CACHE) {
            p->volumes = &volumes[i];
            p->n_volumes = 1;
            p->slice = slice;
        }
    }
    if (count == SERVICES) {
        cache.process = names[CACHE];
        services[MAIN].depends_on = dependencies;
        services[MAIN].n_depends_on = 1;
    }
    return count;
}

static void deploy(struct cluster *c, int app)
{
    Fly__V1__ChangeAppRequest q = FLY__V1__CHANGE_APP_REQUEST__INIT;
    Fly__V1__AppRollout rollout = FLY__V1__APP_ROLLOUT__INIT;
    Fly__V1__AppRelease release = FLY__V1__APP_RELEASE__INIT;
    Fly__V1__AppProcess *processes[SERVICES];
    uint32_t slice = (uint32_t)between(c, 1, (int)c->w.count);

    if (app == SHOP) {
        c->w.hosts[slice - 1].disk.live = true;
    } else {
        release.failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
        release.failover_s = FAILOVER_S;
    }
    release.number = 1;
    release.processes = processes;
    release.n_processes = describe(c, app, slice, processes);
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

/* `flyrpc protect`, or `flyrpc volume standby --failover`. */
static void protect(struct cluster *c)
{
    Fly__V1__ChangeAppRequest q = FLY__V1__CHANGE_APP_REQUEST__INIT;
    Fly__V1__AppProtection protection = FLY__V1__APP_PROTECTION__INIT;
    Fly__V1__StandbyChange change = FLY__V1__STANDBY_CHANGE__INIT;

    protection.max_loss_ms = change.max_loss_ms = c->max_loss_ms;
    protection.sync = c->w.wants_sync;
    protection.takeover_s = c->w.takeover_s;
    if (c->is_whole || c->w.wants_sync) {
        q.change = FLY__V1__APP_CHANGE__APP_CHANGE_PROTECT;
        q.protection = &protection;
    } else {
        q.change = FLY__V1__APP_CHANGE__APP_CHANGE_STANDBY;
        q.standby = &change;
        change.action = FLY__V1__STANDBY_ACTION__STANDBY_ACTION_ON;
        change.volume = TEXT("data");
        change.failover_s = FAILOVER_S;
    }
    check(&c->w, coordinator_change(c, SHOP, &q), "the standby is refused");
    await_protection(c);
    check(&c->w, entry_of(c->stored[SHOP]) != NULL, "the shop has no standby");
}

/* Without apps, because a rescue may lose their records. */
static void play_stops(struct cluster *c)
{
    if (c->w.seed % 16 == 0 || c->w.seed % 16 == 2) {
        play_retirement(c);
    }
    c->announces = c->w.seed % 3 != 0;
    play_rolling_stops(c);
    play_episode(c);
    play_full_stop(c);
    if (c->era == 1) { /* the model has one former store */
        play_lost_last(c);
        play_episode(c);
    }
}

static void run(struct cluster *c)
{
    fly_rng_seed(&c->w.rng, c->w.seed);
    c->w.now_ms = 60 * SECOND;
    c->w.count = c->w.seed % 4 == 0 ? 4 : 3;
    c->is_whole = c->w.seed % 3 == 1;
    c->max_loss_ms = c->w.seed % 7 == 1 ? 6 * SECOND : c->w.seed % 7 == 2 ? 90 * SECOND : 0;
    c->w.takeover_s = c->w.wants_sync && c->w.seed % 5 == 4 ? FAILOVER_S / 2 : 0;
    c->era = 1;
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
    if (c->plays_stops && c->w.seed % 2 == 1) {
        play_lost_founder(c);
    }
    await_protection(c);
    if (c->plays_stops && c->w.seed % 8 != 6) {
        play_stops(c);
        play_two_rescues(c);
        return;
    }
    if (c->w.seed % 5 != 0 || c->w.wants_sync) {
        deploy(c, SHOP);
        protect(c);
    }
    if (c->w.seed % 5 <= 2) {
        deploy(c, WORKER);
    }
    for (int i = 0; i < EPISODES; i++) {
        if (c->has[SHOP] && chance(c, 40)) {
            play_long_absence(c);
        } else if (c->w.count < HOSTS_MAX && chance(c, 40)) {
            play_lost_root(c);
        } else if (c->has[SHOP] && chance(c, 200)) {
            play_double_fault(c);
        } else if (c->has[SHOP] && chance(c, 80)) {
            play_joint_reboot(c);
        } else {
            play_episode(c);
        }
    }
    play_network_fault(c);
    if (c->has[SHOP]) {
        play_doubtful_takeover(c);
    }
    if (c->w.wants_sync) {
        play_timed_fault(c);
    }
}

static bool report(uint64_t seeds, const struct counts *n, const struct tally *t)
{
    (void)printf("%" PRIu64 " seeds: %" PRIu64 " episodes, %" PRIu64 " moves, %" PRIu64
                 " failovers, %" PRIu64 " replicas given up, %" PRIu64 " members kept, %" PRIu64
                 " stores shrunk, %" PRIu64 " inherited, %" PRIu64 " suspensions, %" PRIu64
                 " moves home, %" PRIu64 " of them without the first node, %" PRIu64
                 " root slices lost, %" PRIu64 " standbys replaced\n",
                 seeds, t->episodes, n->moves, n->failovers, t->successions, t->kept, t->shrunk,
                 t->inherited, t->suspensions, t->homes, t->stand_ins, t->roots_lost,
                 t->replacements);
    (void)printf("%" PRIu64 " failovers from sick hosts, %" PRIu64 " waits for a primary, %" PRIu64
                 " losses survived as predicted, %" PRIu64 " predicted not to be\n",
                 t->sick_failovers, t->waits, t->survivals, t->refusals);
    (void)printf("%" PRIu64 " firewalls, %" PRIu64 " late boots, %" PRIu64 " unsteady primaries\n",
                 t->firewalls, t->late_boots, t->unsteady_primaries);
    (void)printf("%" PRIu64 " unfit standbys, %" PRIu64 " moves back, %" PRIu64
                 " dead links, %" PRIu64 " withdrawals by a primary\n",
                 t->unfit_standbys, t->failbacks, t->dead_links, t->withdrawals);
    return t->unfit_standbys > 0 && t->failbacks > 0 && t->dead_links > 0 && t->withdrawals > 0 &&
           t->firewalls > 0 && t->late_boots > 0 && t->unsteady_primaries > 0 &&
           t->sick_failovers > 0 && t->waits > 0 && t->survivals > 0 && t->refusals > 0 &&
           n->moves > 0 && n->failovers > 0 && t->successions > 0 && t->kept > 0 && t->shrunk > 0 &&
           t->awaited_suspensions > 0 && t->suspensions > 0 && t->homes > 0 && t->stand_ins > 0 &&
           t->replacements > 0 && t->roots_lost > 0;
}

static bool report_stops(uint64_t seeds, const struct tally *t)
{
    (void)printf("%" PRIu64 " seeds: %" PRIu64 " handovers, %" PRIu64 " pairs and %" PRIu64
                 " last peers that served, %" PRIu64 " rescues, %" PRIu64
                 " of them from a former member, %" PRIu64 " returns with a store, %" PRIu64
                 " second foundings, %" PRIu64 " searches that found a store, %" PRIu64
                 " retirements\n",
                 seeds, t->handovers, t->pairs, t->lone_peers, t->rescues, t->former_members,
                 t->returns, t->second_foundings, t->stores_found, t->retirements);
    return t->handovers > 0 && t->pairs > 0 && t->inherited > 0 && t->lone_peers > 0 &&
           t->former_members > 0 && t->returns > 0 && t->second_foundings > 0 &&
           t->stores_found > 0 && t->retirements > 0;
}

int main(int argc, char **argv)
{
    static struct cluster cluster;
    uint64_t first = 1;
    uint64_t seeds = 1;
    bool verbose = false;
    bool sync = false;
    bool stops = false;
    struct counts counts = {0};
    struct tally tally = {0};

    for (int i = 1; i < argc; i++) {
        const bool is_seed = strcmp(argv[i], "--seed") == 0;
        if (strcmp(argv[i], "--verbose") == 0) {
            verbose = true;
        } else if (strcmp(argv[i], "--sync") == 0) {
            sync = true;
        } else if (strcmp(argv[i], "--stops") == 0) {
            stops = true;
        } else if (i + 1 < argc && (is_seed || strcmp(argv[i], "--seeds") == 0)) {
            *(is_seed ? &first : &seeds) = strtoull(argv[++i], NULL, 10);
        } else {
            (void)fputs("usage: sim_failover [--seed FIRST] [--seeds COUNT] [--sync] [--stops] "
                        "[--verbose]\n",
                        stderr);
            return 64;
        }
    }
    void *memory = aligned_alloc(16, ARENA_BYTES);
    FLY_CHECK(memory != NULL);
    for (uint64_t i = 0; i < seeds; i++) {
        memset(&cluster, 0, sizeof cluster);
        cluster.w.seed = first + i;
        cluster.w.counts = &counts;
        cluster.w.wants_sync = sync;
        cluster.plays_stops = stops;
        cluster.verbose = verbose;
        cluster.arena = fly_arena_over(memory, ARENA_BYTES);
        cluster.tally = &tally;
        run(&cluster);
    }
    free(memory);
    const bool covers = stops ? report_stops(seeds, &tally) : report(seeds, &counts, &tally);
    return covers || seeds < COVERING_SEEDS ? 0 : 1;
}
