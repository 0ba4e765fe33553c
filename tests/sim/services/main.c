/*
 * sim_services - the services of a Compose project (node/platform/apps/core/services) in a
 * simulated cluster.
 *
 *   sim_services FIRST-SEED COUNT [--verbose]
 *
 * A violation prints the command that replays it, and exits with 1.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/services/world.h"

enum { EPISODES = 12, ARENA_SIZE = 64 << 20 };

static void run_seed(struct world *w)
{
    w->host_count = between(w, 1, HOSTS_MAX);
    /* On a small host, new replicas take the room of old ones. */
    w->host_room =
        chance(w, w->host_count == 1 ? 500 : 150) ? (uint32_t)between(w, 7, 10) : VMS_MAX;
    for (int i = 0; i < w->host_count; i++) {
        (void)snprintf(w->hosts[i].name, sizeof w->hosts[i].name, "h%d", i % HOSTS_MAX);
    }
    users_write_project(w);
    for (int i = 0; i < EPISODES; i++) {
        users_play_episode(w);
    }
}

int main(int argc, char **argv)
{
    static struct world world;
    static _Alignas(16) uint8_t memory[ARENA_SIZE];

    if (argc != 3 && (argc != 4 || strcmp(argv[3], "--verbose") != 0)) {
        (void)fprintf(stderr, "usage: sim_services FIRST-SEED COUNT [--verbose]\n");
        return 64;
    }
    const uint64_t first = strtoull(argv[1], NULL, 10);
    const uint64_t count = strtoull(argv[2], NULL, 10);
    for (uint64_t seed = first; seed < first + count; seed++) {
        world = (struct world){.seed = seed,
                               .verbose = argc == 4,
                               .arena = fly_arena_over(memory, sizeof memory),
                               .now_ms = 1000};
        fly_rng_seed(&world.rng, seed);
        run_seed(&world);
    }
    printf("ok: %llu seeds\n", (unsigned long long)count);
    return 0;
}
