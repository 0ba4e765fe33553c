/*
 * strand - serializes the work on one connection without a thread of its own.
 *
 * A thread that posts an event to an idle strand runs the strand's work itself. If the strand is
 * busy, the thread that runs it handles the event. Posting therefore never blocks, and is safe in
 * any callback, including one that the strand's own work caused.
 */
#ifndef FLY_GRPC_STRAND_H
#define FLY_GRPC_STRAND_H

#include <pthread.h>
#include <stdbool.h>

#include "proto/base/list.h"

/* Something that receives events. Initialize `node` with fly_list_init. */
struct grpc_task {
    struct fly_list node;
    unsigned events; /* a bit set */
};

struct grpc_strand {
    /* Takes tasks with grpc_strand_next. Runs again while tasks remain. */
    void (*work)(struct grpc_strand *strand);
    pthread_mutex_t lock;
    pthread_cond_t idle;
    struct fly_list tasks;
    bool busy;
    bool contended; /* a thread waits in grpc_strand_enter */
};

void grpc_strand_init(struct grpc_strand *strand, void (*work)(struct grpc_strand *strand));
void grpc_strand_fini(struct grpc_strand *strand);

/* Any thread. The task may have been freed when this function returns, but the strand may not. */
void grpc_strand_post(struct grpc_strand *strand, struct grpc_task *task, unsigned events);

/* Waits for exclusive access. Only one thread may use this pair of functions. */
void grpc_strand_enter(struct grpc_strand *strand);
/* Runs the work at least once, and ends the exclusive access. */
void grpc_strand_leave(struct grpc_strand *strand);

/* With exclusive access: the next task and its events, or NULL. */
struct grpc_task *grpc_strand_next(struct grpc_strand *strand, unsigned *events);
/* With exclusive access: discards a task's events, before the task is freed. */
void grpc_strand_forget(struct grpc_strand *strand, struct grpc_task *task);

#endif
