#include "proto/grpc/strand.h"

#include "proto/base/check.h"
#include "proto/rpc/batch.h"

void grpc_strand_init(struct grpc_strand *strand, void (*work)(struct grpc_strand *strand))
{
    *strand = (struct grpc_strand){.work = work};
    fly_list_init(&strand->tasks);
    (void)pthread_mutex_init(&strand->lock, NULL);
    (void)pthread_cond_init(&strand->idle, NULL);
}

void grpc_strand_fini(struct grpc_strand *strand)
{
    (void)pthread_mutex_destroy(&strand->lock);
    (void)pthread_cond_destroy(&strand->idle);
}

void grpc_strand_enter(struct grpc_strand *strand)
{
    (void)pthread_mutex_lock(&strand->lock);
    strand->contended = true;
    while (strand->busy) {
        (void)pthread_cond_wait(&strand->idle, &strand->lock);
    }
    strand->contended = false;
    strand->busy = true;
    (void)pthread_mutex_unlock(&strand->lock);
}

void grpc_strand_leave(struct grpc_strand *strand)
{
    bool again = true;

    rpc_batch_begin(); /* sockets are written once, after the strand is free */
    while (again) {
        strand->work(strand);
        (void)pthread_mutex_lock(&strand->lock);
        /* a waiting thread takes over the remaining tasks, so output cannot starve input */
        again = !fly_list_empty(&strand->tasks) && !strand->contended;
        strand->busy = again;
        if (strand->contended) {
            (void)pthread_cond_signal(&strand->idle);
        }
        (void)pthread_mutex_unlock(&strand->lock);
    }
    rpc_batch_end();
}

void grpc_strand_post(struct grpc_strand *strand, struct grpc_task *task, unsigned events)
{
    (void)pthread_mutex_lock(&strand->lock);
    task->events |= events;
    if (fly_list_empty(&task->node)) {
        fly_list_append(&strand->tasks, &task->node);
    }
    bool run = !strand->busy && !strand->contended;
    strand->busy = strand->busy || run;
    (void)pthread_mutex_unlock(&strand->lock);
    if (run) {
        grpc_strand_leave(strand);
    }
}

struct grpc_task *grpc_strand_next(struct grpc_strand *strand, unsigned *events)
{
    struct grpc_task *task = NULL;

    (void)pthread_mutex_lock(&strand->lock);
    if (!fly_list_empty(&strand->tasks)) {
        task = FLY_CONTAINER(strand->tasks.next, struct grpc_task, node);
        fly_list_drop(&task->node);
        *events = task->events;
        task->events = 0;
    }
    (void)pthread_mutex_unlock(&strand->lock);
    return task;
}

void grpc_strand_forget(struct grpc_strand *strand, struct grpc_task *task)
{
    (void)pthread_mutex_lock(&strand->lock);
    fly_list_drop(&task->node);
    (void)pthread_mutex_unlock(&strand->lock);
}
