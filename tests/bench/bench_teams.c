/*
 * bench_teams - what teams add to a lookup, in the core of an edge alone.
 *
 *   bench_teams
 *
 * Three catalogs have the same 20,000 machines. In the first they have no teams. In the second,
 * each has one of 100 teams. In the third, a tenth has none, and a tenth has two. Each lookup is
 * another user's, and follows a change of a machine. Prints a JSON line for each kind of lookup,
 * with the median microseconds of the processor.
 */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "node/cluster/core/catalog/lookup.h"
#include "proto/base/check.h"
#include "proto/model/teams.h"

enum { MACHINES = 20000, TEAMS = 100, TAG = 7, ROUNDS = 1000, RUNS = 9 };
enum division { NO_TEAMS, ONE_EACH, MIXED, DIVISIONS };

#define GB UINT64_C(1000000000)

struct lab {
    struct catalog *catalog;
    enum division division;
    struct fly_rng rng;
    uint64_t seq;
};

struct kind {
    const char *name;
    const char *where;
    bool whole;
    uint32_t teams; /* of each user */
};

static double cpu_us(void)
{
    struct timespec time;

    FLY_CHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time) == 0);
    return (double)time.tv_sec * 1e6 + (double)time.tv_nsec / 1e3;
}

static void add_team(char teams[static FLY_TEAMS_SIZE], uint32_t number)
{
    char name[16];

    (void)snprintf(name, sizeof name, "team-%u", number % TEAMS);
    FLY_CHECK(teams_add(teams, name));
}

static void put_machine(struct lab *lab, uint32_t number, enum event_type type)
{
    const uint32_t tenth = number / TEAMS % 10;
    const bool is_empty = fly_rng_below(&lab->rng, 2) == 0;
    struct event e = {.slice = TAG,
                      .seq = ++lab->seq,
                      .type = type,
                      .region = "SIN",
                      .cores = 2 + number % 15,
                      .memory_bytes = 64 * GB + number};
    char teams[FLY_TEAMS_SIZE] = "";

    e.machine_cores_free = is_empty ? e.cores : (uint32_t)fly_rng_below(&lab->rng, e.cores);
    e.machine_memory_free_bytes = is_empty ? e.memory_bytes : fly_rng_below(&lab->rng, 64 * GB);
    if (lab->division == ONE_EACH || (lab->division == MIXED && tenth != 0)) {
        add_team(teams, number);
    }
    if (lab->division == MIXED && tenth == 1) {
        add_team(teams, number + 1);
    }
    (void)snprintf(e.machine, sizeof e.machine, "m%u", number);
    FLY_CHECK(
        labels_with_teams(teams, number % 7 == 0 ? "board=rpi4" : "board=nuc", e.details.labels));
    FLY_CHECK(catalog_apply(lab->catalog, &e) == FLY_OK);
}

static bool enters(void *user, const char *region)
{
    (void)user;
    (void)region;
    return true;
}

static void offer(void *user, const struct catalog_machine *m, uint64_t rank, uint64_t fits)
{
    (void)rank;
    FLY_CHECK(fits > 0 && teams_admit(m->labels, user));
}

static double time_lookups(struct lab *lab, const struct kind *kind)
{
    double sum_us = 0;

    for (uint32_t i = 0; i < ROUNDS; i++) {
        char teams[FLY_TEAMS_SIZE] = "";
        struct catalog_lookup lookup = {.spec = {.cores = !kind->whole,
                                                 .memory_bytes = kind->whole ? 0 : GB,
                                                 .whole = kind->whole,
                                                 .teams = teams},
                                        .limit = 8,
                                        .user = teams,
                                        .enters = enters,
                                        .offer = offer};
        for (uint32_t k = 0; lab->division != NO_TEAMS && k < kind->teams; k++) {
            add_team(teams, i + 37 * k);
        }
        (void)fly_copy_string(lookup.where, sizeof lookup.where, kind->where);
        put_machine(lab, (uint32_t)fly_rng_below(&lab->rng, MACHINES), EVENT_MACHINE_CHANGED);
        const double begin_us = cpu_us();
        catalog_look_up(lab->catalog, TAG, NULL, &lookup);
        sum_us += cpu_us() - begin_us;
        FLY_CHECK(lookup.machines > 0);
    }
    return sum_us / ROUNDS;
}

static int compare_times(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

int main(void)
{
    static const struct kind kinds[] = {{"share", "", false, 1},
                                        {"whole", "", true, 1},
                                        {"whole with where", "board=rpi4", true, 1},
                                        {"whole, in three teams", "", true, 3}};
    static struct lab labs[DIVISIONS];
    const struct catalog_config config = {.regions_max = 1, .machines_max = MACHINES};

    for (enum division d = 0; d < DIVISIONS; d++) {
        void *memory = calloc(1, catalog_size(&config));
        FLY_CHECK(memory != NULL);
        labs[d] = (struct lab){.catalog = catalog_init(memory, &config), .division = d};
        fly_rng_seed(&labs[d].rng, 1);
        for (uint32_t i = 0; i < MACHINES; i++) {
            put_machine(&labs[d], i, EVENT_MACHINE_ADDED);
        }
    }
    for (size_t k = 0; k < FLY_ARRAY_COUNT(kinds); k++) {
        double times[DIVISIONS][RUNS];
        for (size_t run = 0; run < RUNS; run++) {
            for (enum division d = 0; d < DIVISIONS; d++) {
                times[d][run] = time_lookups(&labs[d], &kinds[k]);
            }
        }
        for (enum division d = 0; d < DIVISIONS; d++) {
            qsort(times[d], RUNS, sizeof times[d][0], compare_times);
        }
        (void)printf(
            "{\"lookup\":\"%s\",\"no_teams_us\":%.1f,\"one_each_us\":%.1f,\"mixed_us\":%.1f}\n",
            kinds[k].name, times[NO_TEAMS][RUNS / 2], times[ONE_EACH][RUNS / 2],
            times[MIXED][RUNS / 2]);
    }
    return 0;
}
