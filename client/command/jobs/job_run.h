/*
 * job_run - one job's program: its data on standard input, its result from standard output.
 */
#ifndef FLY_CLIENT_COMMAND_JOBS_JOB_RUN_H
#define FLY_CLIENT_COMMAND_JOBS_JOB_RUN_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/work.pb-c.h"

enum { JOB_NEVER = 65, JOB_LATER = 75 };

struct job_watch {
    /* The program still runs: false when somebody else has the job now. */
    bool (*extend)(void *user, const char *id, uint64_t lease);
    void *user;
    int64_t extend_ms;                     /* how often */
    const volatile sig_atomic_t *stopping; /* 2 or more: the program is ended, and the job later */
};

struct job_end {
    int code;      /* as the program's exit code */
    uint8_t *data; /* its result, or why it failed; owned */
    size_t size;
};

/* Runs it to its end. False: the lease was lost, and the program was ended. */
bool job_run(const Fly__V1__WorkJob *job, char *const *program, const struct job_watch *watch,
             struct job_end *end);
void job_end_free(struct job_end *end);

#endif
