/*
 * cron_runs - entries of an app's [cron] that run in its copies on this machine. Only what the copy
 * itself has as a variable can run (proto/model/app_cron.h), and what it prints goes to its
 * log. Shell; the loop's thread.
 */
#ifndef FLY_NODE_JOBS_CRON_RUNS_H
#define FLY_NODE_JOBS_CRON_RUNS_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/list.h"
#include "proto/base/status.h"

#define CRON_TICKET (UINT64_C(1) << 61)

enum {
    CRON_RUNS_RESERVED = 2, /* for each VM, however many runs the others have */
    CRON_RUNS_MAX = 64,     /* with so many on the host, only reserved runs begin */
};

struct front;

struct cron_runs {
    uv_loop_t *loop;
    /* Has a connection to the VM's keeper opened: cron_runs_opened. False: too many are. */
    bool (*open)(void *user, uint64_t vm, uint64_t ticket);
    void *user;
    struct fly_list live;
    uint32_t count;
    uint64_t next_id;
};

/* The `code` beside a fault that certainly came before the command began. */
#define CRON_NOT_BEGUN UINT32_MAX

/* `fault` NULL: the program has ended with `code`. */
typedef void cron_ended(void *user, uint64_t context, uint32_t code, const char *fault);

/* `ended` runs once, later. False: not now. `entry`: as app_cron_name_ok has it. */
bool cron_runs_begin(struct front *f, uint64_t vm, const char *entry, cron_ended *ended, void *user,
                     uint64_t context);
/* Takes the connection; -1: there is none, `error` says why. */
void cron_runs_opened(struct cron_runs *all, uint64_t ticket, int fd,
                      const struct fly_error *error);
/* Hangs them all up. Their handles close in the loop's next turns. */
void cron_runs_stop(struct cron_runs *all);

#endif
