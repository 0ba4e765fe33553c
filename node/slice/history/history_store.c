#include "node/slice/history/history_store.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/slice/history/history_files.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    TASKS_MAX = 9, /* the first one is the writer's */
    PAUSE_MS = 1000,
    FAILED_MS = 10000,
    HURRY_EVENTS = 4096, /* so many do not wait for the pause's end */
    WRITE_LOOK_MS = 50,
    READ_LOOK_MS = 2,
};

struct task {
    struct history_store *store; /* NULL: free */
    pthread_t thread;
    atomic_bool done;
    bool writes;
    uint64_t incarnation;
    uint64_t seq;  /* the first that is written, or up to which is read */
    uint64_t last; /* of `blocks` */
    uint8_t *blocks;
    size_t size;
    int error;
    history_told *told;
    void *user;
    uint64_t context;
};

struct history_store {
    char dir[PATH_MAX - 64];
    struct history_writer writer; /* of the first task's thread */
    uint64_t incarnation;         /* of which `stored` is known; 0: none */
    uint64_t stored;
    uint8_t *room; /* for what is written; kept while events go on, for new pages are slow */
    int64_t pause_until_ms;
    bool waits; /* there are events that are not stored */
    bool failed;
    unsigned readers;
    struct task tasks[TASKS_MAX];
};

struct history_store *history_store_create(const char *state)
{
    struct history_store *h = calloc(1, sizeof *h);

    FLY_CHECK(h != NULL);
    (void)snprintf(h->dir, sizeof h->dir, "%s/history", state);
    return h;
}

/* --- tasks --- */

static void *run(void *user)
{
    struct task *t = user;
    struct history_store *h = t->store;

    if (!t->writes) {
        t->blocks = history_files_read(h->dir, t->incarnation, t->seq, &t->size, &t->last);
    } else if (!history_files_append(&h->writer, h->dir, t->incarnation, t->seq, t->blocks,
                                     t->size)) {
        t->error = errno;
    }
    atomic_store(&t->done, true);
    return NULL;
}

static bool start(struct task *t)
{
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all); /* the loop's signals stay the loop's */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const bool started = pthread_create(&t->thread, NULL, run, t) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!started) {
        t->store = NULL;
    }
    return started;
}

static void written(struct history_store *h, const struct task *t, int64_t now_ms)
{
    if (t->error == 0) {
        h->incarnation = t->incarnation;
        h->stored = t->last;
    } else if (!h->failed) {
        fly_log_warn(
            "history.not_stored", F_STR("error", strerror(t->error)),
            F_STR("effect", "events may be missing from the history until writes succeed again"));
    }
    h->failed = t->error != 0;
    h->pause_until_ms = now_ms + (h->failed ? FAILED_MS : t->writes ? PAUSE_MS : 0);
}

static void finish(struct history_store *h, struct task *t, int64_t now_ms)
{
    FLY_CHECK(pthread_join(t->thread, NULL) == 0);
    if (t->told != NULL) {
        h->readers--;
        t->told(t->user, t->context, (struct fly_bytes){t->blocks, t->size});
    } else {
        written(h, t, now_ms);
    }
    if (!t->writes) {
        free(t->blocks);
    }
    t->store = NULL;
}

void history_store_destroy(struct history_store *h)
{
    if (h == NULL) {
        return;
    }
    for (size_t i = 0; i < TASKS_MAX; i++) {
        if (h->tasks[i].store != NULL) {
            finish(h, &h->tasks[i], 0);
        }
    }
    free(h->room);
    free(h);
}

bool history_store_read(struct history_store *h, uint64_t incarnation, uint64_t upto,
                        history_told *told, void *user, uint64_t context)
{
    for (struct task *t = h->tasks + 1; t < h->tasks + TASKS_MAX; t++) {
        if (t->store == NULL) {
            *t = (struct task){.store = h,
                               .incarnation = incarnation,
                               .seq = upto,
                               .told = told,
                               .user = user,
                               .context = context};
            h->readers += start(t);
            return t->store != NULL;
        }
    }
    return false;
}

/* --- writing --- */

static void write_next(struct history_store *h, struct owner *owner)
{
    const struct slice_totals *sum = slice_totals(owner_state(owner));
    const struct retain *ring = owner_retained(owner);
    uint64_t next = h->stored + 1 > retain_first(ring) ? h->stored + 1 : retain_first(ring);
    struct task *t = &h->tasks[0];

    *t = (struct task){.store = h, .incarnation = sum->incarnation, .seq = UINT64_MAX};
    t->writes = h->incarnation == sum->incarnation; /* else: where do the files end? */
    if (t->writes) {
        t->seq = next;
        t->blocks = h->room = h->room != NULL ? h->room : malloc(HISTORY_FILE_BYTES);
        FLY_CHECK(t->blocks != NULL);
        while (next <= ring->last && t->size + HISTORY_BLOCK_MAX <= HISTORY_FILE_BYTES) {
            t->size +=
                history_block_encode(ring, sum->tag, sum->incarnation, &next, t->blocks + t->size);
        }
        t->last = next - 1;
    }
    (void)start(t);
}

void history_store_turn(struct history_store *h, struct owner *owner, int64_t now_ms)
{
    for (size_t i = 0; i < (h->readers > 0 ? TASKS_MAX : 1); i++) {
        if (h->tasks[i].store != NULL && atomic_load(&h->tasks[i].done)) {
            finish(h, &h->tasks[i], now_ms);
        }
    }
    const struct retain *ring = owner != NULL ? owner_retained(owner) : NULL;
    h->waits =
        ring != NULL && ring->count > 0 &&
        (ring->last > h->stored || h->incarnation != slice_totals(owner_state(owner))->incarnation);
    if (h->waits && h->tasks[0].store == NULL &&
        (now_ms >= h->pause_until_ms || (!h->failed && ring->last >= h->stored + HURRY_EVENTS))) {
        h->pause_until_ms = now_ms + PAUSE_MS;
        write_next(h, owner);
    }
    if (h->tasks[0].store == NULL && (!h->waits || h->failed)) {
        free(h->room);
        h->room = NULL;
    }
}

int64_t history_store_deadline(const struct history_store *h, int64_t now_ms)
{
    return h->readers > 0              ? now_ms + READ_LOOK_MS
           : h->tasks[0].store != NULL ? now_ms + WRITE_LOOK_MS
           : h->waits                  ? h->pause_until_ms
                                       : INT64_MAX;
}
