/*
 * sim_standby [--seed FIRST] [--seeds COUNT] - power cuts, restarts, cut links and a restless user.
 *
 * Two hosts never write at once, and a host never writes to its copy of a past epoch, unless a user
 * promoted the standby while that machine ran without a lease. No copy is torn, a move loses
 * nothing, and the latest write is never deleted. After the faults one host writes, and its standby
 * follows.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "tests/sim/standby/world.h"

enum { BUSY_MS = 600000, CALM_MS = 180000, COVERING_SEEDS = 100, FRESH_MS = 60000 };

static void fault(struct world *w)
{
    struct host *h = &w->hosts[fly_rng_below(&w->rng, w->count)];
    const size_t other = fly_rng_below(&w->rng, w->count);
    const uint64_t kind = fly_rng_below(&w->rng, 6);

    if (kind <= 1) { /* an order that is in progress may still take effect */
        if (h->node_runs && h->node.step > DUTY_STREAM && fly_rng_chance(&w->rng, 500)) {
            (void)perform(w, h, h->node.step);
        }
        h->node_runs = false;
        h->node = (struct node){.step = DUTY_WAIT};
        if (kind == 1) {
            h->powered = false;
            h->machine = (struct machine){.tracked = false};
        }
    } else if (kind == 2 && h->machine.tracked) {
        stop_tracker(h);
    }
    for (size_t i = 0; i < w->count && kind >= 3; i++) {
        if (i != h->slice - 1 && (kind != 3 || i == other)) {
            w->cut[h->slice - 1][i] = w->cut[i][h->slice - 1] = true;
        }
    }
}

static void heal(struct world *w, unsigned per_mille)
{
    for (size_t i = 0; i < w->count; i++) {
        if (fly_rng_chance(&w->rng, per_mille)) {
            w->hosts[i].powered = w->hosts[i].node_runs = true;
        }
    }
    if (fly_rng_chance(&w->rng, per_mille)) {
        memset(w->cut, 0, sizeof w->cut);
    }
}

static bool has_write(const struct image *image, uint64_t write)
{
    for (size_t i = 0; i < BLOCKS; i++) {
        if (image->blocks[i] == write) {
            return true;
        }
    }
    return false;
}

static void check_latest_write(const struct world *w)
{
    bool found = false;

    for (size_t i = 0; i < w->count && !found; i++) {
        const struct disk *d = &w->hosts[i].disk;
        found = has_write(&d->image, w->stored_write);
        for (size_t k = 0; k < d->old_count && !found; k++) {
            found = has_write(&d->old[k], w->stored_write);
        }
    }
    check(w, found, "the latest write was deleted");
}

static void tick(struct world *w)
{
    w->now_ms += TICK_MS;
    records_turn(w);
    for (size_t i = 0; i < w->count; i++) {
        if (w->hosts[i].node_runs) {
            node_turn(w, &w->hosts[i]);
        }
    }
    for (size_t i = 0; i < w->count; i++) {
        struct host *h = &w->hosts[i];
        const bool legitimate =
            h->disk.record.id == w->stored.id && h->disk.record.entry.primary != h->slice;
        h->machine.excused =
            h->machine.excused && !(legitimate && !h->machine.tracked && !h->disk.live);
        if (h->powered) {
            machine_turn(w, h);
        }
    }
    check_latest_write(w);
}

static void check_end(struct world *w)
{
    const Fly__V1__AppStandby *e = &w->hosts[0].disk.record.entry;

    check(w, e->move == 0 && e->fence == 0, "a move or a failover does not end");
    for (size_t i = 0; i < w->count; i++) {
        const struct host *h = &w->hosts[i];
        const bool primary = h->slice == e->primary;
        check(w, h->machine.vm_runs == primary && h->disk.live == primary, "host %u %s at the end",
              h->slice, primary ? "does not write" : "can write");
        check(w, h->disk.has_copy == (e->standby != 0 && (primary || h->slice == e->standby)),
              "host %u has a surplus copy, or lacks one", h->slice);
        check(w,
              h->slice != e->standby || (copy_is_complete(&h->disk.copy) &&
                                         w->now_ms - h->disk.round.pb.time_ms < FRESH_MS),
              "the standby does not follow");
    }
    check(w, e->armed == (e->failover_s != 0), "failover is not armed");
    check(w, e->stream_current == e->sync, "the standby does not become synchronous");
}

static void run(uint64_t seed, struct counts *counts)
{
    struct world *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    w->seed = seed;
    w->counts = counts;
    w->now_ms = BUSY_MS;
    w->count = seed % 3 == 0 ? 2 : 3;
    w->quorum = w->count == 3;
    w->wants_sync = seed % 3 == 2;
    w->slow_per_mille = 20;
    fly_rng_seed(&w->rng, seed);
    fly__v1__app_standby__init(&w->stored.entry);
    w->stored.entry.epoch = w->stored.entry.primary = 1;
    for (uint32_t i = 0; i < w->count; i++) {
        w->hosts[i].slice = i + 1;
        w->hosts[i].disk.record = w->stored;
    }
    w->hosts[0].disk.live = true;
    heal(w, 1000);
    const unsigned faults = 2 + (unsigned)fly_rng_below(&w->rng, 12);
    for (const int64_t until_ms = w->now_ms + BUSY_MS; w->now_ms < until_ms; tick(w)) {
        if (fly_rng_chance(&w->rng, faults)) {
            fault(w);
        }
        if (fly_rng_chance(&w->rng, 30)) {
            user_turn(w);
        }
        heal(w, faults);
    }
    heal(w, 1000);
    for (const int64_t until_ms = w->now_ms + CALM_MS; w->now_ms < until_ms;) {
        tick(w);
    }
    check_end(w);
    free(w);
}

int main(int argc, char **argv)
{
    uint64_t first = 1;
    uint64_t seeds = 1;
    struct counts c = {0};

    for (int i = 1; i < argc; i += 2) {
        const bool is_seed = strcmp(argv[i], "--seed") == 0;
        if (i + 1 == argc || (!is_seed && strcmp(argv[i], "--seeds") != 0)) {
            (void)fputs("usage: sim_standby [--seed FIRST] [--seeds COUNT]\n", stderr);
            return 64;
        }
        *(is_seed ? &first : &seeds) = strtoull(argv[i + 1], NULL, 10);
    }
    for (uint64_t i = 0; i < seeds; i++) {
        run(first + i, &c);
    }
    (void)printf("%" PRIu64 " seeds: %" PRIu64 " rounds, %" PRIu64 " comparisons, %" PRIu64
                 " moves, %" PRIu64 " abandoned, %" PRIu64 " failovers, %" PRIu64
                 " promotions, %" PRIu64 " copies retired, %" PRIu64 " dropped, %" PRIu64
                 " streams\n",
                 seeds, c.rounds, c.comparisons, c.moves, c.abandoned, c.failovers, c.promotions,
                 c.retired, c.dropped, c.streams);
    const bool covers = c.comparisons > 0 && c.moves > 0 && c.abandoned > 0 && c.failovers > 0 &&
                        c.promotions > 0 && c.retired > 0 && c.dropped > 0 && c.streams > 0;
    return covers || seeds < COVERING_SEEDS ? 0 : 1;
}
