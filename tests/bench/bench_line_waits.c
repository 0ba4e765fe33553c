/*
 * bench_line_waits [FIRST_SEED [COUNT]] - the waits for GPUs in the line, beside a model of
 * conservative backfill without any delay. It runs in virtual time, and prints JSON lines.
 *
 * Jobs of one to eight GPUs and of 2 to 40 s arrive at six servers of eight GPUs, at 90% load.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "tests/sim/line/farm.h"

struct mix {
    const char *name;
    uint32_t percent[4]; /* of jobs with 1, 2, 4 and 8 GPUs */
};

struct waits {
    double all_ms;
    double large_ms;
};

static double uniform(struct fly_rng *rng)
{
    return (double)(1 + fly_rng_below(rng, 1000000)) / 1000000;
}

static void make_jobs(const struct mix *mix, uint32_t users, uint64_t seed, struct farm_job *jobs)
{
    struct fly_rng rng;
    double work_ms = 0;
    double at_ms = 0;

    fly_rng_seed(&rng, seed);
    for (struct farm_job *job = jobs; job < jobs + FARM_JOBS; job++) {
        const uint32_t length_s = (uint32_t)fmin(40, fmax(2, pow(100, uniform(&rng)) * 0.7));
        uint32_t size = 0;
        for (uint64_t left = fly_rng_below(&rng, 100); left >= mix->percent[size]; size++) {
            left -= mix->percent[size];
        }
        *job = (struct farm_job){.gpus = 1U << size,
                                 .rack = -1,
                                 .ttl_s = length_s,
                                 .length_ms = length_s * INT64_C(1000)};
        work_ms += (double)job->gpus * (double)job->length_ms;
    }
    for (struct farm_job *job = jobs; job < jobs + FARM_JOBS; job++) {
        at_ms -= log(uniform(&rng)) * work_ms / FARM_JOBS / (0.9 * FARM_SERVERS * FARM_GPUS);
        job->arrives_ms = (int64_t)at_ms;
        job->user = (uint32_t)(fly_rng_next(&rng) % users);
    }
}

/* --- the control: each job takes the first gap beside all earlier ones, on the fullest server ---
 */

static uint32_t servers[FARM_JOBS];

static uint32_t count_used(const struct farm_job *jobs, size_t count, uint32_t server, int64_t ms)
{
    uint32_t gpus = 0;

    for (size_t j = 0; j < count; j++) {
        if (servers[j] == server && jobs[j].starts_ms <= ms &&
            ms < jobs[j].starts_ms + jobs[j].length_ms) {
            gpus += jobs[j].gpus;
        }
    }
    return gpus;
}

static bool has_gap(const struct farm_job *jobs, size_t n, uint32_t server, int64_t from_ms)
{
    bool fits = count_used(jobs, n, server, from_ms) + jobs[n].gpus <= FARM_GPUS;

    for (size_t j = 0; j < n && fits; j++) {
        const int64_t ms = jobs[j].starts_ms;
        fits = servers[j] != server || ms <= from_ms || ms >= from_ms + jobs[n].length_ms ||
               count_used(jobs, n, server, ms) + jobs[n].gpus <= FARM_GPUS;
    }
    return fits;
}

static void backfill(struct farm_job *jobs)
{
    for (size_t n = 0; n < FARM_JOBS; n++) {
        int64_t best_ms = INT64_MAX;
        for (size_t j = 0; j <= n; j++) {
            const int64_t ms = j < n ? jobs[j].starts_ms + jobs[j].length_ms : jobs[n].arrives_ms;
            for (uint32_t s = 0; s < FARM_SERVERS && ms >= jobs[n].arrives_ms && ms <= best_ms;
                 s++) {
                if (has_gap(jobs, n, s, ms) &&
                    (ms < best_ms ||
                     count_used(jobs, n, s, ms) > count_used(jobs, n, servers[n], ms))) {
                    best_ms = ms;
                    servers[n] = s;
                }
            }
        }
        jobs[n].starts_ms = best_ms;
    }
}

static void add_waits(const struct farm_job *jobs, struct waits *sum)
{
    for (const struct farm_job *job = jobs; job < jobs + FARM_JOBS; job++) {
        sum->all_ms += (double)(job->starts_ms - job->arrives_ms);
        sum->large_ms += job->gpus == FARM_GPUS ? (double)(job->starts_ms - job->arrives_ms) : 0;
    }
}

int main(int argc, char **argv)
{
    static const struct mix mixes[] = {
        {"mostly small", {64, 16, 12, 8}}, {"even", {25, 25, 25, 25}}, {"1 or 8", {85, 0, 0, 15}}};
    static const uint32_t users[] = {24, 1};
    static struct farm_job jobs[FARM_JOBS];
    const uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    const uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : 20;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(mixes) * FLY_ARRAY_COUNT(users); i++) {
        const struct mix *mix = &mixes[i / FLY_ARRAY_COUNT(users)];
        const uint32_t user_count = users[i % FLY_ARRAY_COUNT(users)];
        struct waits line = {0, 0};
        struct waits model = {0, 0};
        for (uint64_t seed = first; seed < first + count; seed++) {
            make_jobs(mix, user_count, seed, jobs);
            backfill(jobs);
            add_waits(jobs, &model);
            farm_play(&(struct farm_setting){.seed = seed}, jobs);
            add_waits(jobs, &line);
        }
        (void)printf("{\"mix\":\"%s\",\"users\":%u,\"mean_wait_s\":%.2f,\"model_mean_wait_s\":%.2f,"
                     "\"ratio\":%.2f,\"ratio_of_eight_gpus\":%.2f}\n",
                     mix->name, user_count, line.all_ms / 1000 / FARM_JOBS / (double)count,
                     model.all_ms / 1000 / FARM_JOBS / (double)count, line.all_ms / model.all_ms,
                     line.large_ms / model.large_ms);
    }
    return 0;
}
