#include "node/cluster/keys/worker.h"

#include <signal.h>
#include <stdlib.h>

#include "proto/base/check.h"

struct waiting {
    struct rpc_call *call;
    void *job;
};

struct worker {
    worker_run *run;
    void *user;
    const char *busy;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    struct waiting waiting[WORKER_WAITING_MAX];
    uint32_t first;
    uint32_t count;
    bool ending;
};

void worker_start_thread(pthread_t *thread, void *(*run)(void *user), void *user)
{
    sigset_t all;
    sigset_t old;

    (void)sigfillset(&all);
    FLY_CHECK(pthread_sigmask(SIG_BLOCK, &all, &old) == 0);
    FLY_CHECK(pthread_create(thread, NULL, run, user) == 0);
    FLY_CHECK(pthread_sigmask(SIG_SETMASK, &old, NULL) == 0);
}

static void *work(void *user)
{
    struct worker *w = user;

    (void)pthread_mutex_lock(&w->mutex);
    for (;;) {
        while (w->count == 0 && !w->ending) {
            (void)pthread_cond_wait(&w->changed, &w->mutex);
        }
        if (w->count == 0) {
            break;
        }
        const struct waiting next = w->waiting[w->first];
        w->first = (w->first + 1) % WORKER_WAITING_MAX;
        w->count--;
        const bool ending = w->ending;
        (void)pthread_mutex_unlock(&w->mutex);
        if (ending) {
            rpc_call_turn_away(next.call, FLY_UNAVAILABLE, "the node is stopping",
                               (struct fly_bytes){.size = 0});
        } else {
            w->run(w->user, next.call, next.job);
        }
        free(next.job);
        (void)pthread_mutex_lock(&w->mutex);
    }
    (void)pthread_mutex_unlock(&w->mutex);
    return NULL;
}

void worker_call(struct worker *w, struct rpc_call *call, void *job)
{
    (void)pthread_mutex_lock(&w->mutex);
    const bool room = w->count < WORKER_WAITING_MAX && !w->ending;
    if (room) {
        w->waiting[(w->first + w->count) % WORKER_WAITING_MAX] = (struct waiting){call, job};
        w->count++;
        (void)pthread_cond_signal(&w->changed);
    }
    (void)pthread_mutex_unlock(&w->mutex);
    if (!room) {
        free(job);
        rpc_call_turn_away(call, FLY_RESOURCE_EXHAUSTED, w->busy, (struct fly_bytes){.size = 0});
    }
}

struct worker *worker_create(worker_run *run, void *user, const char *busy)
{
    struct worker *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    w->run = run;
    w->user = user;
    w->busy = busy;
    FLY_CHECK(pthread_mutex_init(&w->mutex, NULL) == 0);
    FLY_CHECK(pthread_cond_init(&w->changed, NULL) == 0);
    worker_start_thread(&w->thread, work, w);
    return w;
}

void worker_destroy(struct worker *w)
{
    if (w == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&w->mutex);
    w->ending = true;
    (void)pthread_cond_signal(&w->changed);
    (void)pthread_mutex_unlock(&w->mutex);
    (void)pthread_join(w->thread, NULL);
    (void)pthread_cond_destroy(&w->changed);
    (void)pthread_mutex_destroy(&w->mutex);
    free(w);
}
