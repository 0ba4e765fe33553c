#include "node/platform/monitoring/usage/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"

enum { JOBS_MAX = 64, SWEEP_S = 3600, KEPT_S = SERIES_COARSE_SLOTS * SERIES_COARSE_S };

struct usage_store {
    char path[PATH_MAX];
    pthread_t thread;
    bool started;
    /* the thread's */
    int dir;
    size_t files;
    int64_t swept_s;
    bool failing;

    pthread_mutex_t mutex; /* guards the rest */
    pthread_cond_t changed;
    struct fly_list jobs;
    size_t job_count;
    bool stop;
};

struct usage_job *usage_job_create(size_t count, uint32_t points)
{
    struct usage_job *job = calloc(1, sizeof *job);

    FLY_CHECK(job != NULL);
    job->count = count;
    job->range.points = points;
    job->keys = calloc(count + 1, sizeof job->keys[0]);
    job->values = calloc(count * (points > 0 ? points : 1) + 1, sizeof job->values[0]);
    FLY_CHECK(job->keys != NULL && job->values != NULL);
    return job;
}

void usage_job_destroy(struct usage_job *job)
{
    if (job != NULL) {
        free(job->keys);
        free(job->values);
        free(job);
    }
}

/* --- the thread --- */

static int open_ring(const struct usage_store *s, const struct usage_key *key, int flags)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];
    char hex[2 * sizeof hash + 1];
    char name[sizeof hex + 8];
    char both[sizeof *key + 1];
    (void)snprintf(both, sizeof both, "%s/%s", key->name, key->owner);

    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)both, strlen(both), NULL, 0);
    (void)snprintf(name, sizeof name, "%s.ring1",
                   sodium_bin2hex(hex, sizeof hex, hash, sizeof hash));
    return openat(s->dir, name, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

/* Removes the files whose slots are all outdated, and counts the others. */
static void sweep(struct usage_store *s, int64_t now_s)
{
    DIR *entries = opendir(s->path);
    struct stat file;

    s->swept_s = now_s;
    s->files = 0;
    for (const struct dirent *e; entries != NULL && (e = readdir(entries)) != NULL;) {
        if (fstatat(s->dir, e->d_name, &file, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(file.st_mode)) {
            const bool outdated =
                clock_watch_age_ms((int64_t)file.st_mtime * 1000) / 1000 >= KEPT_S;
            if (!outdated || unlinkat(s->dir, e->d_name, 0) != 0) {
                s->files++;
            }
        }
    }
    if (entries != NULL) {
        (void)closedir(entries);
    }
}

/* Returns NULL, or why the sample was lost. */
static const char *write_sample(struct usage_store *s, const struct usage_job *job, size_t index)
{
    int fd = open_ring(s, &job->keys[index], O_RDWR);

    if (fd < 0 && errno == ENOENT) {
        if (s->files > USAGE_APPS_MAX) {
            return "too many apps have a history";
        }
        fd = open_ring(s, &job->keys[index], O_RDWR | O_CREAT);
        s->files += fd >= 0;
    }
    const bool ok = fd >= 0 && series_add(fd, job->range.from_s, &job->values[index]);
    const char *cause = ok ? NULL : strerrordesc_np(errno);
    if (fd >= 0) {
        (void)close(fd);
    }
    return cause;
}

static void write_samples(struct usage_store *s, const struct usage_job *job)
{
    const char *cause = NULL;

    for (size_t i = 0; i < job->count; i++) {
        const char *lost = write_sample(s, job, i);
        cause = lost != NULL ? lost : cause;
    }
    /* Last, because until then a jump of the clock makes the files of running apps look outdated.
     */
    if (llabs(job->range.from_s - s->swept_s) >= SWEEP_S) {
        sweep(s, job->range.from_s);
    }
    if (cause != NULL && !s->failing) {
        fly_log_warn("metrics.not_stored", F_STR("directory", s->path), F_STR("error", cause));
    }
    s->failing = cause != NULL;
}

static void run_job(struct usage_store *s, struct usage_job *job)
{
    if (s->dir < 0) {
        (void)mkdir(s->path, 0700);
        s->dir = open(s->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    }
    if (job->range.points == 0) {
        write_samples(s, job);
        usage_job_destroy(job);
        return;
    }
    for (size_t i = 0; i < job->count; i++) {
        const int fd = open_ring(s, &job->keys[i], O_RDONLY);
        if (fd >= 0) {
            series_read(fd, &job->range, job->values + i * job->range.points);
            (void)close(fd);
        }
    }
    atomic_store(&job->done, true);
}

static void *run(void *user)
{
    struct usage_store *s = user;

    FLY_CHECK(pthread_mutex_lock(&s->mutex) == 0);
    while (!s->stop || s->job_count > 0) {
        if (s->job_count == 0) {
            (void)pthread_cond_wait(&s->changed, &s->mutex);
            continue;
        }
        struct usage_job *job = FLY_CONTAINER(s->jobs.next, struct usage_job, link);
        fly_list_drop(&job->link);
        s->job_count--;
        FLY_CHECK(pthread_mutex_unlock(&s->mutex) == 0);
        run_job(s, job);
        FLY_CHECK(pthread_mutex_lock(&s->mutex) == 0);
    }
    FLY_CHECK(pthread_mutex_unlock(&s->mutex) == 0);
    return NULL;
}

/* --- the loop's side --- */

struct usage_store *usage_store_create(const char *state)
{
    struct usage_store *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL && pthread_mutex_init(&s->mutex, NULL) == 0 &&
              pthread_cond_init(&s->changed, NULL) == 0);
    (void)snprintf(s->path, sizeof s->path, "%s/metrics", state);
    s->dir = -1;
    fly_list_init(&s->jobs);
    return s;
}

void usage_store_destroy(struct usage_store *s)
{
    if (s == NULL) {
        return;
    }
    FLY_CHECK(pthread_mutex_lock(&s->mutex) == 0);
    s->stop = true;
    FLY_CHECK(pthread_cond_signal(&s->changed) == 0 && pthread_mutex_unlock(&s->mutex) == 0);
    FLY_CHECK(!s->started || pthread_join(s->thread, NULL) == 0);
    if (s->dir >= 0) {
        (void)close(s->dir);
    }
    (void)pthread_cond_destroy(&s->changed);
    (void)pthread_mutex_destroy(&s->mutex);
    free(s);
}

bool usage_store_submit(struct usage_store *s, struct usage_job *job)
{
    if (!s->started) { /* the thread takes no signals */
        sigset_t all;
        sigset_t before;
        (void)sigfillset(&all);
        (void)pthread_sigmask(SIG_SETMASK, &all, &before);
        s->started = pthread_create(&s->thread, NULL, run, s) == 0;
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    }
    FLY_CHECK(pthread_mutex_lock(&s->mutex) == 0);
    /* Reads cannot crowd out samples. */
    const bool takes =
        s->started && s->job_count < (job->range.points > 0 ? JOBS_MAX / 2 : JOBS_MAX);
    if (takes) {
        fly_list_append(&s->jobs, &job->link);
        s->job_count++;
        FLY_CHECK(pthread_cond_signal(&s->changed) == 0);
    }
    FLY_CHECK(pthread_mutex_unlock(&s->mutex) == 0);
    return takes;
}
