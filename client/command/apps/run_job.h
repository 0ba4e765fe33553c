/*
 * run_job - `flyrpc run` as a job of its app's queue, whose worker is this process: so others see
 * who runs something now, and how earlier ones ended. A queue that cannot be asked stops nothing.
 */
#ifndef FLY_CLIENT_COMMAND_APPS_RUN_JOB_H
#define FLY_CLIENT_COMMAND_APPS_RUN_JOB_H

#include <pthread.h>

#include "client/cli/command.h"
#include "proto/model/vmid.h"

struct run_job {
    struct session session;
    char id[VMID_TEXT_SIZE];
    uint64_t lease; /* 0: there is no job */
    pthread_t extender;
    bool is_extended; /* that thread runs */
};

/* Its lease is extended until run_job_end, or the end of this process. */
void run_job_begin(struct run_job *job, const struct command *command, const char *app,
                   const char *program);
void run_job_end(struct run_job *job, bool worked, const char *words);

#endif
