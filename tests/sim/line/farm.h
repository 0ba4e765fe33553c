/*
 * farm - jobs for shares of GPU servers, in virtual time. The simulation checks the line's plans on
 * it, and tests/bench/bench_line_waits.c measures the waits.
 */
#ifndef FLY_TESTS_SIM_LINE_FARM_H
#define FLY_TESTS_SIM_LINE_FARM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FARM_SERVERS = 6, FARM_GPUS = 8, FARM_JOBS = 240 };

struct farm_job {
    int64_t arrives_ms;
    uint32_t user;
    uint32_t gpus;
    int rack;          /* of two servers; -1: any */
    uint32_t ttl_s;    /* 0: it states no end */
    int64_t length_ms; /* beyond `ttl_s`, it asks for an extension */
    int64_t starts_ms; /* the result */
};

struct farm_setting {
    uint64_t seed;
    uint32_t quota_gpus; /* of user 0; 0: none */
    uint32_t clean_s;    /* of the last server */
    bool fails_over;
};

/* The jobs are in the order of their arrivals. It exits if the line breaks a rule. */
void farm_play(const struct farm_setting *setting, struct farm_job jobs[static FARM_JOBS]);
/* Plays jobs of its own, with extensions, early releases, a quota and failovers. */
void farm_run(uint64_t seed);
/* Prints what the runs have met. False: they have missed a rule. */
bool farm_report(void);

#endif
