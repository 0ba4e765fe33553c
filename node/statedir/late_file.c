#include "node/statedir/late_file.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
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
    struct folder own_folder; /* open only after late_file_open */
    struct late_file_options options;
    pthread_t thread;
    bool started;
    bool failing; /* only the thread uses it */
    _Atomic uint64_t durable;
    pthread_mutex_t lock; /* for the rest; never held during a write */
    pthread_cond_t changed;
    struct load waiting;
    bool stop;
    bool finished;
};

/* The caller holds the lock. Returns the flag. */
static bool wait_for(struct late_file *f, const bool *flag, int seconds)
{
    struct timespec until;

    FLY_CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
    until.tv_sec += seconds;
    while (!*flag && pthread_cond_clockwait(&f->changed, &f->lock, CLOCK_MONOTONIC, &until) == 0) {
    }
    return *flag;
}

/* --- the thread --- */

static bool store(struct late_file *f, const struct load *load)
{
    const struct late_file_options *o = &f->options;
    struct fly_error error;
    struct fly_error ignored;
    const enum fly_status status =
        o->is_cache && load->size == 0
            ? folder_remove(f->folder, o->name, &error)
            : folder_write(f->folder, o->name, load->bytes, load->size, &error);

    if (status == FLY_OK) {
        atomic_store(&f->durable, load->version);
    } else if (o->is_cache) {
        (void)folder_remove(f->folder, o->name, &ignored);
    }
    if (status != FLY_OK && !f->failing) {
        fly_log_warn(o->failure_event, F_STR("name", o->name), F_STR("error", error.text));
    } else if (status == FLY_OK && f->failing && o->recovery_event != NULL) {
        fly_log_info(o->recovery_event, F_U64("bytes", load->size));
    }
    f->failing = status != FLY_OK;
    return status == FLY_OK;
}

static void *run(void *user)
{
    struct late_file *f = user;

    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    while (f->waiting.bytes != NULL || !f->stop) {
        const struct load load = f->waiting;
        const bool is_last_attempt = f->stop;
        if (load.bytes == NULL) {
            FLY_CHECK(pthread_cond_wait(&f->changed, &f->lock) == 0);
            continue;
        }
        f->waiting.bytes = NULL;
        FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
        const bool stored = store(f, &load);
        FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
        if (stored || is_last_attempt || f->waiting.bytes != NULL) {
            free(load.bytes);
        } else {
            f->waiting = load;
        }
        if (!stored) {
            (void)wait_for(f, &f->stop, LATE_FILE_AGAIN_S);
        }
    }
    f->finished = true;
    FLY_CHECK(pthread_cond_signal(&f->changed) == 0);
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    return NULL;
}

/* --- the event loop --- */

/* Returns 0 or an errno. */
static int start(struct late_file *f)
{
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all); /* signals go to the event loop */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int cause = pthread_create(&f->thread, NULL, run, f);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    f->started = cause == 0;
    return cause;
}

struct late_file *late_file_create(const struct folder *folder, const char *name)
{
    struct late_file *f = calloc(1, sizeof *f);

    FLY_CHECK(f != NULL);
    f->folder = folder;
    f->own_folder = (struct folder){.fd = -1, .lock_fd = -1};
    f->options = (struct late_file_options){.name = name, .failure_event = "file.not_saved"};
    FLY_CHECK(pthread_mutex_init(&f->lock, NULL) == 0);
    FLY_CHECK(pthread_cond_init(&f->changed, NULL) == 0);
    return f;
}

struct late_file *late_file_open(const char *dir, struct late_file_options options)
{
    struct late_file *f = late_file_create(NULL, options.name);

    f->options = options;
    f->own_folder = folder_part(dir);
    f->folder = &f->own_folder;
    const int cause = f->own_folder.fd < 0 ? errno : start(f);
    if (!f->started) {
        late_file_destroy(f);
        errno = cause;
        return NULL;
    }
    return f;
}

void late_file_put(struct late_file *f, void *bytes, size_t size, uint64_t version)
{
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    free(f->waiting.bytes);
    f->waiting = (struct load){.bytes = bytes, .size = size, .version = version};
    FLY_CHECK(pthread_cond_signal(&f->changed) == 0);
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    if (!f->started) {
        (void)start(f);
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
    const bool may_abandon = f->started && f->folder == &f->own_folder;
    FLY_CHECK(pthread_mutex_lock(&f->lock) == 0);
    f->stop = true;
    FLY_CHECK(pthread_cond_signal(&f->changed) == 0);
    const bool abandon = may_abandon && !wait_for(f, &f->finished, LATE_FILE_CLOSE_S);
    FLY_CHECK(pthread_mutex_unlock(&f->lock) == 0);
    if (abandon) {
        (void)pthread_detach(f->thread); /* the process is about to end */
        return;
    }
    if (f->started) {
        (void)pthread_join(f->thread, NULL);
    }
    free(f->waiting.bytes);
    (void)pthread_cond_destroy(&f->changed);
    (void)pthread_mutex_destroy(&f->lock);
    folder_close(&f->own_folder);
    free(f);
}
