/*
 * transport_nng_threads - whether this process can afford libnng's threads.
 */
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/nng/transport_nng.h"

enum {
    TASK_THREADS_MAX = 16, /* two for each core, up to this */
    OTHER_THREADS = 7,     /* resolvers, poller, timer and reaper */
    SPARE_THREADS = 8,     /* for the program itself */
};

static pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
static bool available;

static void *wait_at_gate(void *unused)
{
    (void)unused;
    (void)pthread_mutex_lock(&gate);
    (void)pthread_mutex_unlock(&gate);
    return NULL;
}

/* Limits come from rlimits and from any parent cgroup, so only a trial tells. */
static void try_threads(void)
{
    const long online = sysconf(_SC_NPROCESSORS_ONLN);
    const size_t cores = online > 0 ? (size_t)online : 1;
    const size_t task_threads = 2 * cores < TASK_THREADS_MAX ? 2 * cores : TASK_THREADS_MAX;
    const size_t expiry_threads = cores;
    const size_t wanted = task_threads + expiry_threads + OTHER_THREADS + SPARE_THREADS;
    pthread_t *threads = calloc(wanted, sizeof *threads);
    size_t started = 0;

    (void)pthread_mutex_lock(&gate);
    while (threads != NULL && started < wanted &&
           pthread_create(&threads[started], NULL, wait_at_gate, NULL) == 0) {
        started++;
    }
    (void)pthread_mutex_unlock(&gate);
    for (size_t i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    free(threads);
    available = started == wanted;
}

bool transport_nng_threads_available(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, try_threads);
    return available;
}
