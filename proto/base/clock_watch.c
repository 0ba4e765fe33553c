#include "proto/base/clock_watch.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/log.h"

#define FILE_NAME "clock"
#define UNFINISHED_NAME "clock.tmp"

enum {
    READ_EVERY_S = 1,
    READING_MAX_MS = 1000,
    RETRY_MS = 60000,
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    pthread_t thread;
    struct timeline timeline;
    struct steady_clock steady;
    unsigned users;
    int directory;
    int64_t save_at_ms;
} watch = {.lock = PTHREAD_MUTEX_INITIALIZER, .wake = PTHREAD_COND_INITIALIZER};

static void lock(void)
{
    FLY_CHECK(pthread_mutex_lock(&watch.lock) == 0);
}

static void unlock(void)
{
    FLY_CHECK(pthread_mutex_unlock(&watch.lock) == 0);
}

/* A suspension between the readings of the two clocks would look like a jump. */
static struct timeline_reading read_clocks(void)
{
    struct timeline_reading now;

    do {
        now.boot_ms = fly_clock_boot_ms();
        now.wall_ms = fly_clock_wall_ms();
    } while (fly_clock_boot_ms() - now.boot_ms > READING_MAX_MS);
    return now;
}

/* The lock is held. */
static void advance(void)
{
    const struct timeline_reading now = read_clocks();

    steady_clock_advance(&watch.steady, now);
    if (timeline_advance(&watch.timeline, now)) {
        watch.save_at_ms = 0;
    }
}

/* --- the file --- */

static bool read_text(int at, const char *path, char *out, size_t max)
{
    return fly_file_read_text(at, path, FILE_NOFOLLOW | FILE_NONBLOCK, out, max) >= 0;
}

static bool save(const struct timeline *t)
{
    char text[TIMELINE_TEXT_SIZE];
    const size_t size = timeline_encode(t, text);
    const struct fly_replacement how = {
        .temporary = UNFINISHED_NAME, .mode = 0600, .durability = FILE_SYNC_CONTENT};

    return fly_file_replace(watch.directory, FILE_NAME, text, size, &how);
}

static void load(void)
{
    char text[TIMELINE_TEXT_SIZE];
    char boot_id[TIMELINE_BOOT_SIZE];
    const bool exists = read_text(watch.directory, FILE_NAME, text, sizeof text);

    if (!timeline_decode(text, &watch.timeline) && exists) {
        fly_log_warn("clock.file_damaged", F_STR("effect", "expiry by date waits for a day"));
    }
    (void)read_text(AT_FDCWD, "/proc/sys/kernel/random/boot_id", boot_id, sizeof boot_id);
    boot_id[strcspn(boot_id, "\n")] = '\0';
    timeline_start(&watch.timeline, boot_id, read_clocks());
}

/* --- the thread --- */

/* Logs each jump once. */
static void log_jump(const struct timeline *t, int64_t *logged_ms)
{
    if (t->jump_ms != *logged_ms && !timeline_is_settled(t)) {
        fly_log_warn(t->after_downtime ? "clock.long_downtime" : "clock.jumped",
                     F_I64("seconds", t->jump_ms / 1000),
                     F_STR("effect", "the skipped time counts after a day of uptime"));
    }
    *logged_ms = t->jump_ms;
}

static void wait_for_next_reading(void)
{
    struct timespec until;

    FLY_CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
    until.tv_sec += READ_EVERY_S;
    (void)pthread_cond_clockwait(&watch.wake, &watch.lock, CLOCK_MONOTONIC, &until);
}

static void *run(void *unused)
{
    int64_t logged_ms = 0;
    bool closing = false;

    lock();
    while (!closing) {
        closing = watch.users == 0;
        advance();
        if (closing || watch.timeline.boot_ms >= watch.save_at_ms) {
            const struct timeline copy = watch.timeline;
            watch.save_at_ms = copy.boot_ms + TIMELINE_SAVE_MS;
            unlock();
            log_jump(&copy, &logged_ms);
            const bool saved = save(&copy);
            lock();
            if (!saved && watch.save_at_ms != 0) {
                watch.save_at_ms = copy.boot_ms + RETRY_MS;
            }
        }
        if (watch.users > 0) {
            wait_for_next_reading();
        }
    }
    unlock();
    return unused;
}

void clock_watch_open(const char *directory)
{
    sigset_t all;
    sigset_t before;

    lock();
    if (watch.users++ == 0) {
        watch.directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        watch.save_at_ms = 0;
        load();
        (void)sigfillset(&all); /* signals stay with the process's loop */
        (void)pthread_sigmask(SIG_SETMASK, &all, &before);
        FLY_CHECK(pthread_create(&watch.thread, NULL, run, NULL) == 0);
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    }
    unlock();
}

void clock_watch_close(void)
{
    lock();
    FLY_CHECK(watch.users > 0);
    const bool is_last = --watch.users == 0;
    FLY_CHECK(pthread_cond_signal(&watch.wake) == 0);
    unlock();
    if (is_last) {
        FLY_CHECK(pthread_join(watch.thread, NULL) == 0);
        if (watch.directory >= 0) {
            (void)close(watch.directory);
        }
    }
}

/* --- questions --- */

struct timeline clock_watch_timeline(void)
{
    lock();
    advance();
    const struct timeline copy = watch.timeline;
    unlock();
    return copy;
}

struct steady_clock clock_watch_steady(void)
{
    lock();
    advance();
    const struct steady_clock copy = watch.steady;
    unlock();
    return copy;
}

int64_t clock_watch_age_ms(int64_t stamp_ms)
{
    const struct timeline t = clock_watch_timeline();

    return timeline_age_ms(&t, stamp_ms);
}

int64_t clock_watch_passed_ms(void)
{
    const struct timeline t = clock_watch_timeline();

    return timeline_passed_ms(&t);
}

bool clock_watch_is_settled(void)
{
    const struct timeline t = clock_watch_timeline();

    return timeline_is_settled(&t);
}

int64_t clock_watch_behind_ms(void)
{
    const struct timeline t = clock_watch_timeline();
    const int64_t error_ms = timeline_error_ms(&t);

    return error_ms < -TIMELINE_JUMP_MS ? -error_ms : 0;
}
