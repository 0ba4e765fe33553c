/*
 * worker - one `flyrpc` process that acts for a user (proto/model/edge_worker.h).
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

enum { DEPLOY_WORKER_POLL_MS = 50, DEPLOY_WORKER_LIFE_MS = 3600000 };

struct front;

/* A command line without the program's name. All zero: empty. */
struct deploy_arguments {
    char *text; /* each argument ends with a NUL */
    size_t size;
};

__attribute__((format(printf, 2, 3))) void deploy_arguments_add(struct deploy_arguments *a,
                                                                const char *format, ...);
/* Wipes the arguments, which may contain secrets. */
void deploy_arguments_fini(struct deploy_arguments *a);

struct deploy_worker {
    const char *option; /* flyrpc's only argument; NULL: EDGE_WORKER_OPTION */
    pid_t pid;          /* 0: it does not run */
    int control;        /* -1: it was interrupted */
    int out;
    int err;
    int exit_code;
};

/* An unlinked file for an archive; -1: errno. */
int deploy_archive_file(void);
/* `archive` may be -1, and stays the caller's. */
enum fly_status deploy_worker_start(struct deploy_worker *w, const struct front *f,
                                    const struct deploy_arguments *arguments, const char *token,
                                    int archive, struct fly_error *error);
/* Reads what the process has printed. True: it has ended with `exit_code`. */
bool deploy_worker_poll(struct deploy_worker *w, struct deploy_output *output);
/* Like Ctrl-C: also cancels a rollout. */
void deploy_worker_interrupt(struct deploy_worker *w);
/* Like SIGTERM: a rollout continues. */
void deploy_worker_terminate(struct deploy_worker *w);
/* For a shutdown: the process ends and cleans up by itself, and a rollout continues. */
void deploy_worker_abandon(struct deploy_worker *w);

#endif
