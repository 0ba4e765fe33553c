/*
 * sim_rows [--seed FIRST] [--seeds COUNT] [--trace] - rows, machines and cordons under faults.
 *
 * Admins rename rows, exchange their addresses, and cordon machines and peers, while users launch
 * and destroy. Peers crash, join, lose links, take slices over, and are removed, with their slices
 * retired or forgotten. The simulation checks that:
 *
 *   - no acknowledged cordon ends, and a majority has it on disk;
 *   - no name and no address is open twice;
 *   - a majority of each edition's voters has its rows;
 *   - once the faults end, each row has its machine, or every peer truly says what it waits for;
 *   - once the VMs and cordons end too, each machine obeys its row, and retired slices are empty.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/log.h"
#include "tests/sim/rows/world.h"

enum {
    FAULTY_MS = 30000,
    CALM_MS = 1500,  /* before a peer joins, or the logs move into etcd */
    QUIET_MS = 2000, /* for which a final state must hold */
    SETTLE_MS = 60000,
    LOOK_MS = 250,
    SKEW_MS = 3000,
    RACE_MS = 3000,
};

struct world world;
struct cover cover;
static bool traces;

uint32_t below(uint32_t bound)
{
    return (uint32_t)fly_rng_below(&world.rng, bound);
}

void trace(const char *format, ...)
{
    va_list args;

    if (traces) {
        va_start(args, format);
        (void)fprintf(stderr, "%6lld ", (long long)world.now_ms);
        (void)vfprintf(stderr, format, args);
        (void)fputc('\n', stderr);
        va_end(args);
    }
}

void require(bool holds, const char *format, ...)
{
    va_list args;

    if (holds) {
        return;
    }
    va_start(args, format);
    (void)fprintf(stderr, "violated at %lld ms: ", (long long)world.now_ms);
    (void)vfprintf(stderr, format, args);
    (void)fputc('\n', stderr);
    va_end(args);
    print_world();
    (void)fprintf(stderr, "sim_rows --seed %llu\n", (unsigned long long)world.seed);
    exit(1);
}

/* --- time --- */

/* The removal repeats its request until the slice is retired, and a key holder forgets the slice
 * once it is empty. */
static void retire(uint32_t slice, bool is_lost)
{
    const struct ledger_entry retired = {
        .kind = LEDGER_PEER_GONE, .slice = slice + 1, .flags = LEDGER_RETIRED};
    struct slice *s = &world.slices[slice];
    struct lead *l = slice_lead(slice);

    if (is_lost || (l != NULL && l->reconcile.terms.retired &&
                    slice_totals(slice_truth(slice))->machines == 0)) {
        trace("slice %u is forgotten", slice + 1);
        cover.retirements += !is_lost;
        if (s->leader != NOBODY) {
            lead_end(world.peers[s->leader].m.leads[slice]);
        }
        s->forgotten = true;
    } else if (l != NULL) {
        ledger_put(l->peer->m.exchange.ledger, retired, peer_now(l->peer).wall_ms);
    }
}

static void step(void)
{
    world.now_ms += STEP_MS;
    slices_turn();
    for (uint32_t i = 0, first = below(world.count); i < world.count; i++) {
        struct peer *p = &world.peers[(first + i) % world.count];
        if (p->up) {
            peer_turn(p);
        } else if (p->removed && !world.slices[p->index].forgotten) {
            retire(p->index, false);
        }
    }
}

static void pass_time(int64_t ms)
{
    for (const int64_t end_ms = world.now_ms + ms; world.now_ms < end_ms;) {
        step();
    }
}

/* --- faults --- */

static void heal(void)
{
    trace("all faults end");
    for (struct peer *p = world.peers; p < world.peers + world.count; p++) {
        memset(p->cut, 0, sizeof p->cut);
        p->side = 0;
        p->delay_ms = 20;
        if (!p->up && !p->removed) {
            peer_start(p);
        }
    }
}

/* etcd changes its members only while they work. */
static void join(void)
{
    struct peer *p = &world.peers[world.count];

    if (world.count > 0) {
        heal();
        pass_time(CALM_MS);
    }
    *p = (struct peer){.index = world.count, .clock_ms = below(SKEW_MS), .delay_ms = 20};
    if (p->index < PEERS_WITH_OWN_FILE && below(2) == 0) {
        admin_write_own_file(p);
    }
    slice_found(world.count++);
    peer_start(p);
    if (world.count >= 3) {
        pass_time(CALM_MS);
        world.is_shared = true;
    }
}

/* Three peers must remain. */
static void remove_peer(struct peer *p)
{
    uint32_t members = 0;

    for (uint32_t i = 0; i < world.count; i++) {
        members += !world.peers[i].removed;
    }
    if (members <= 3 || p->index < PEERS_WITH_OWN_FILE) {
        return;
    }
    heal();
    pass_time(below(2) * CALM_MS);
    peer_crash(p);
    p->removed = true;
    trace("peer %u is removed", p->index + 1);
    if (below(4) == 0) {
        retire(p->index, true);
    }
}

static void disturb(void)
{
    struct peer *p = &world.peers[below(world.count)];
    const uint32_t kind = below(20);

    if (p->removed) {
        return;
    }
    if (!p->up) {
        peer_start(p);
    } else if (kind < 4) {
        peer_crash(p);
    } else if (kind < 6) {
        p->side = below(2);
        trace("peer %u is on side %u", p->index + 1, p->side);
    } else if (kind < 8) {
        const uint32_t to = below(world.count);
        p->cut[to] = to != p->index;
        trace("peer %u does not reach peer %u", p->index + 1, to + 1);
    } else if (kind < 11) {
        p->delay_ms = below(2) == 0 ? 20 : 600;
    } else if (kind < 13) {
        slice_take_over(below(world.count), p);
    } else if (kind < 17) {
        heal();
    } else if (kind < 19 && world.count < PEERS) {
        join();
    } else if (kind == 19) {
        remove_peer(p);
    }
}

static void use(void)
{
    struct peer *p = &world.peers[below(world.count)];
    const uint32_t kind = below(40);

    if (kind < 10) {
        admin_launch();
    } else if (kind < 19) {
        (void)admin_destroy(p->index);
    } else if (kind < 24) {
        admin_edit_file();
    } else if (kind < 27) {
        admin_cordon();
    } else if (kind < 36) {
        const uint32_t slot = below(5);
        admin_log_overruled_cordon(p->index, slot);
        admin_uncordon(p->index, slot);
    } else if (kind < 39) {
        admin_cordon_peer(p->index, below(8) == 0);
    } else if (p->up && p->disk.own_file.count > 0) {
        admin_write_own_file(p);
        peer_reload(p);
    }
}

/* --- a seed --- */

static void open_peers(void)
{
    for (uint32_t i = 0; i < world.count; i++) {
        admin_cordon_peer(i, false);
    }
}

static void release_all(void)
{
    for (uint32_t i = 0; i < world.count; i++) {
        (void)admin_destroy(i);
        for (uint32_t slot = 0; slot < slice_machine_slots(slice_truth(i)); slot++) {
            admin_uncordon(i, slot);
        }
    }
}

static void settle(void (*act)(void), const char *(*check)(void))
{
    const int64_t began_ms = world.now_ms;

    for (int64_t wrong_ms = began_ms; world.now_ms - wrong_ms < QUIET_MS;) {
        act();
        pass_time(LOOK_MS);
        const char *wrong = check();
        wrong_ms = wrong != NULL ? world.now_ms : wrong_ms;
        require(wrong_ms - began_ms < SETTLE_MS, "the rows settle, but %s", wrong);
    }
}

static void begin_world(uint64_t seed)
{
    memset(&world, 0, sizeof world);
    world.seed = seed;
    fly_rng_seed(&world.rng, seed);
    world.page_entries = below(2) == 0 ? PAGE_MAX : 2 + below(8);
}

static void end_world(void)
{
    for (struct peer *p = world.peers; p < world.peers + world.count; p++) {
        if (p->up) {
            peer_crash(p);
        }
        entries_fini(&p->disk.ledger);
        inventory_known_fini(&p->disk.known);
    }
    for (uint32_t i = 0; i < world.count; i++) {
        slice_fini(i);
    }
}

/* Random faults rarely make two slices bid for one machine. Here, a peer opens while the first file
 * arrives, so that the peers disagree about the rows, and its log is slow. */
static void race_bids(uint64_t seed)
{
    begin_world(seed);
    join();
    join();
    pass_time(CALM_MS);
    admin_cordon_peer(1, true);
    pass_time(CALM_MS);
    admin_edit_file();
    pass_time(below(20) * STEP_MS);
    admin_cordon_peer(1, false);
    const uint32_t slow = below(2);
    for (uint32_t i = 0; i < RACE_MS / STEP_MS; i++) {
        step();
        struct lead *l = slice_lead(slow);
        if (l != NULL && l->batch.size > 0 && i < RACE_MS / STEP_MS / 3) {
            l->commit_ms = world.now_ms + 2 * STEP_MS;
        }
        admin_cordon_second_bid();
    }
    end_world();
}

static void run(uint64_t seed)
{
    begin_world(seed);
    for (uint32_t peers = 1 + below(4); world.count < peers;) {
        join();
    }
    const uint32_t fault_steps = 15 + below(100);
    const uint32_t use_steps = 4 + below(12);
    for (uint32_t i = 0; i < FAULTY_MS / STEP_MS; i++) {
        step();
        if (below(fault_steps) == 0) {
            disturb();
        }
        if (below(use_steps) == 0) {
            use();
        }
    }
    heal();
    settle(open_peers, check_rows_reported);
    settle(release_all, check_rows_settled);
    end_world();
}

static void check_cover(uint64_t seeds)
{
    const struct {
        const char *name;
        uint64_t count;
    } all[] = {
        {"versions", cover.versions},          {"cordons", cover.cordons},
        {"takeovers", cover.takeovers},        {"retirements", cover.retirements},
        {"launches", cover.launches},          {"reports of renamed rows", cover.renamed_rows},
        {"of taken names", cover.taken_names}, {"of twins", cover.twins},
        {"cordons of bids", cover.bids}};

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        (void)printf("%llu %s\n", (unsigned long long)all[i].count, all[i].name);
        require(seeds < 30 || all[i].count > 0, "the seeds reach each state, but have no %s",
                all[i].name);
    }
}

int main(int argc, char **argv)
{
    uint64_t first = 1;
    uint64_t count = 1;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--trace") == 0) {
            traces = true;
        } else if (strcmp(argv[i], "--seed") == 0 && i + 1 < argc) {
            first = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
            count = strtoull(argv[++i], NULL, 10);
        } else {
            (void)fprintf(stderr, "usage: sim_rows [--seed FIRST] [--seeds COUNT] [--trace]\n");
            return 64;
        }
    }
    fly_log_setup(FLY_LOG_ERROR, false);
    for (uint64_t seed = first; seed < first + count; seed++) {
        race_bids(seed);
        run(seed);
    }
    check_cover(count);
    return 0;
}
