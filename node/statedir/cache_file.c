#include "node/statedir/cache_file.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "node/statedir/folder.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum { RETRY_S = 10, CLOSE_S = 2 };

struct content {
    size_t size;
    char bytes[];
};

struct cache_file {
    struct folder dir;
    const char *name;
    pthread_t thread;
    pthread_mutex_t lock; /* for the rest */
    pthread_cond_t changed;
    struct content *pending;
    bool stop;
};

static struct timespec in_seconds(int seconds)
{
    struct timespec at;

    FLY_CHECK(clock_gettime(CLOCK_MONOTONIC, &at) == 0);
    at.tv_sec += seconds;
    return at;
}

static bool store(const struct cache_file *f, const struct content *c)
{
    struct fly_error error;
    const enum fly_status status = c->size > 0
                                       ? folder_write(&f->dir, f->name, c->bytes, c->size, &error)
                                       : folder_remove(&f->dir, f->name, &error);

    if (status != FLY_OK) {
        fly_log_warn("cache.not_written", F_STR("error", error.text));
        (void)folder_remove(&f->dir, f->name, &error);
    }
    return status == FLY_OK;
}

static void *run(void *user)
{
    struct cache_file *f = user;

    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    while (f->pending != NULL || !f->stop) {
        struct content *c = f->pending;
        if (c == NULL) {
            FLY_CHECK(pthread_cond_wait(&f->changed, &f->lock) == 0);
            continue;
        }
        f->pending = NULL;
        FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
        const bool stored = store(f, c);
        FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
        if (stored || f->pending != NULL || f->stop) {
            free(c);
        } else {
            const struct timespec retry = in_seconds(RETRY_S);
            f->pending = c;
            (void)pthread_cond_clockwait(&f->changed, &f->lock, CLOCK_MONOTONIC, &retry);
        }
    }
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    return NULL;
}

static void release(struct cache_file *f)
{
    (void)pthread_cond_destroy(&f->changed);
    (void)pthread_mutex_destroy(&f->lock);
    folder_close(&f->dir);
    free(f);
}

struct cache_file *cache_file_create(const char *dir, const char *name)
{
    struct cache_file *f = calloc(1, sizeof *f);
    sigset_t all;
    sigset_t before;

    FLY_CHECK(f != NULL && pthread_mutex_init(&f->lock, NULL) == 0 &&
              pthread_cond_init(&f->changed, NULL) == 0);
    f->dir = folder_part(dir);
    f->name = name;
    (void)sigfillset(&all); /* signals go to the node's loop */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const bool started = f->dir.fd >= 0 && pthread_create(&f->thread, NULL, run, f) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!started) {
        release(f);
        return NULL;
    }
    return f;
}

void cache_file_set(struct cache_file *f, struct fly_bytes content)
{
    struct content *c = malloc(sizeof *c + content.size);

    FLY_CHECK(c != NULL);
    c->size = content.size;
    if (content.size > 0) {
        memcpy(c->bytes, content.data, content.size);
    }
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    free(f->pending);
    f->pending = c;
    FLY_CHECK(pthread_cond_signal(&f->changed) == 0 && pthread_mutex_unlock(&f->lock) == 0);
}

void cache_file_destroy(struct cache_file *f)
{
    if (f == NULL) {
        return;
    }
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    f->stop = true;
    FLY_CHECK(pthread_cond_signal(&f->changed) == 0 && pthread_mutex_unlock(&f->lock) == 0);
    const struct timespec limit = in_seconds(CLOSE_S);
    if (pthread_timedjoin_np(f->thread, NULL, &limit) == 0) {
        release(f);
    }
}
