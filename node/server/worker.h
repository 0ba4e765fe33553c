/*
 * worker - one `flyrpc` process that acts for a user (proto/worker/order.h).
 *
 * The process gets the user's token, and none of the node's environment apart from PATH, proxies
 * and trusted certificates. Nothing here blocks: the owner calls deploy_worker_poll until the end.
 */
#ifndef FLY_NODE_SERVER_WORKER_H
#define FLY_NODE_SERVER_WORKER_H

#include <stdbool.h>
#include <sys/types.h>

#include "node/server/output.h"
#include "proto/base/status.h"
#include "proto/worker/order.h"

enum { DEPLOY_WORKER_POLL_MS = 50, DEPLOY_WORKER_LIFE_MS = 3600000 };

struct front;

/* An order whose job is the field `field`: WORKER_ORDER(FOLLOW, follow, &message). */
#define WORKER_ORDER(kind, field, message)                                                         \
    ((Fly__Worker__Order){PROTOBUF_C_MESSAGE_INIT(&fly__worker__order__descriptor),                \
                          .job_case = FLY__WORKER__ORDER__JOB_##kind, .field = (message)})

struct deploy_worker {
    pid_t pid;   /* 0: it does not run */
    int control; /* -1: it was interrupted */
    int out;
    int err;
    int exit_code;
};

/* An unlinked file for an archive; -1: errno. */
int deploy_archive_file(void);
/* `file` is a deploy's archive, receives a download or a backup's outcome, or is -1. It stays the
 * caller's. */
enum fly_status worker_start(struct deploy_worker *w, const struct front *f,
                             const Fly__Worker__Order *order, const char *token, int file,
                             struct fly_error *error);
/* Reads what the process has printed. True: it has ended with `exit_code`. */
bool deploy_worker_poll(struct deploy_worker *w, struct deploy_output *output);
/* Like Ctrl-C: also cancels a rollout. */
void deploy_worker_interrupt(struct deploy_worker *w);
/* Like SIGTERM: a rollout continues. */
void deploy_worker_terminate(struct deploy_worker *w);
/* For a shutdown: the process ends and cleans up by itself, and a rollout continues. */
void deploy_worker_abandon(struct deploy_worker *w);

#endif
