/*
 * worker - a thread that answers calls one after the other, because they wait for the disk or for
 * other nodes and so may not run on the node's loop.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_WORKER_H
#define FLY_NODE_CLUSTER_KEYS_WORKER_H

#include <pthread.h>

#include "proto/rpc/server.h"

enum { WORKER_WAITING_MAX = 64 };

struct worker;

/* Answers the call. `job` is what worker_call was given; the worker frees it afterwards. */
typedef void worker_run(void *user, struct rpc_call *call, const void *job);

/* `busy` is the message for a call that finds the queue full; borrowed. */
struct worker *worker_create(worker_run *run, void *user, const char *busy);
/* Turns away the waiting calls and ends the thread. NULL is fine. */
void worker_destroy(struct worker *w);
/* `job` is malloc's, or NULL. */
void worker_call(struct worker *w, struct rpc_call *call, void *job);

/* Starts a thread that takes no signals: those are the loop's. */
void worker_start_thread(pthread_t *thread, void *(*run)(void *user), void *user);

#endif
