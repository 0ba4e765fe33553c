#include "node/statedir/late_file.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <time.h>

#include "proto/base/check.h"
#include "proto/base/log.h"

struct load {
    void *bytes; /* NULL: none */
    size_t size;
    uint64_t version;
};

struct late_file {
    const struct folder *folder;
    const char *name;
    pthread_t thread;
    bool started;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct load waiting; /* under the lock, like the next one */
    bool stop;
    _Atomic uint64_t durable;
};

struct late_file *late_file_create(const struct folder *folder, const char *name)
{
    struct late_file *f = calloc(1, sizeof *f);

    FLY_CHECK(f != NULL);
    f->folder = folder;
    f->name = name;
    FLY_CHECK(pthread_mutex_init(&f->lock, NULL) == 0);
    FLY_CHECK(pthread_cond_init(&f->changed, NULL) == 0);
    return f;
}

/* Waits for bytes and takes them; false: there are none and none will come. */
static bool take(struct late_file *f, struct load *out)
{
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    while (f->waiting.bytes == NULL && !f->stop) {
        (void)pthread_cond_wait(&f->changed, &f->lock);
    }
    *out = f->waiting;
    f->waiting = (struct load){.bytes = NULL};
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    return out->bytes != NULL;
}

/* Newer bytes take the place of those that could not be written. False: it is over. */
static bool put_back(struct late_file *f, const struct load *load)
{
    struct timespec until;

    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += LATE_FILE_AGAIN_S;
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    while (!f->stop &&
           pthread_cond_clockwait(&f->changed, &f->lock, CLOCK_MONOTONIC, &until) == 0) {
    }
    bool again = !f->stop;
    if (again && f->waiting.bytes == NULL) {
        f->waiting = *load;
    } else {
        free(load->bytes);
    }
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    return again;
}

static void *run(void *user)
{
    struct late_file *f = user;
    struct load load;
    struct fly_error error;
    bool failed = false;

    while (take(f, &load)) {
        if (folder_write(f->folder, f->name, load.bytes, load.size, &error) == FLY_OK) {
            atomic_store(&f->durable, load.version);
            free(load.bytes);
            failed = false;
            continue;
        }
        if (!failed) {
            fly_log_warn("file.not_saved", F_STR("name", f->name), F_STR("error", error.text));
        }
        failed = true;
        if (!put_back(f, &load)) {
            break;
        }
    }
    return NULL;
}

void late_file_put(struct late_file *f, void *bytes, size_t size, uint64_t version)
{
    sigset_t all;
    sigset_t before;

    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    free(f->waiting.bytes);
    f->waiting = (struct load){.bytes = bytes, .size = size, .version = version};
    FLY_CHECK(pthread_cond_signal(&f->changed) == 0);
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    if (!f->started) {
        (void)sigfillset(&all); /* the loop's signals stay the loop's */
        (void)pthread_sigmask(SIG_SETMASK, &all, &before);
        f->started = pthread_create(&f->thread, NULL, run, f) == 0;
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    }
}

uint64_t late_file_durable(const struct late_file *f)
{
    return atomic_load(&f->durable);
}

void late_file_destroy(struct late_file *f)
{
    if (f == NULL) {
        return;
    }
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    f->stop = true;
    FLY_CHECK(pthread_cond_signal(&f->changed) == 0);
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    if (f->started) {
        (void)pthread_join(f->thread, NULL);
    }
    free(f->waiting.bytes);
    (void)pthread_cond_destroy(&f->changed);
    (void)pthread_mutex_destroy(&f->lock);
    free(f);
}
