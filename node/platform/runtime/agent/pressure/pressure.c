#include "node/platform/runtime/agent/pressure/pressure.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "node/platform/runtime/agent/pressure/victim.h"
#include "node/platform/runtime/keeper/oci/cgroup_memory.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/model/vmid.h"

enum { RELEASE_TURNS = 100, RELEASE_PAUSE_MS = 20 };

struct vms {
    struct victim_vm *list; /* ordered by id */
    size_t count;
    size_t capacity;
};

struct pressure {
    int vms;
    pthread_t thread;
    bool started;
    struct vms measured; /* the thread's own */
    int64_t measured_ms;

    pthread_mutex_t mutex; /* guards the rest */
    pthread_cond_t changed;
    bool stop;
    struct vms tracked;
    uint64_t offered_bytes;
};

/* --- the lists --- */

/* The position of the VM, or where it belongs. */
static size_t place_of(const struct vms *vms, uint64_t id)
{
    size_t low = 0;

    for (size_t high = vms->count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (vms->list[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct victim_vm *find(const struct vms *vms, uint64_t id)
{
    const size_t at = place_of(vms, id);

    return at < vms->count && vms->list[at].id == id ? &vms->list[at] : NULL;
}

static void reserve(struct vms *vms, size_t count)
{
    if (count > vms->capacity) {
        vms->capacity = 2 * count;
        vms->list = reallocarray(vms->list, vms->capacity, sizeof vms->list[0]);
        FLY_CHECK(vms->list != NULL);
    }
}

static bool any_shares(const struct vms *vms)
{
    for (size_t i = 0; i < vms->count; i++) {
        if (vms->list[i].shares) {
            return true;
        }
    }
    return false;
}

/* Exchanges the lists' news, so that the thread measures without the mutex. */
static void synchronise(struct pressure *p)
{
    for (size_t i = 0; i < p->measured.count; i++) {
        struct victim_vm *vm = find(&p->tracked, p->measured.list[i].id);
        if (vm != NULL) {
            *vm = p->measured.list[i];
        }
    }
    reserve(&p->measured, p->tracked.count);
    p->measured.count = p->tracked.count;
    for (size_t i = 0; i < p->tracked.count; i++) {
        p->measured.list[i] = p->tracked.list[i];
    }
}

/* --- the thread --- */

static uint64_t meminfo_bytes(const char *text, const char *name)
{
    const char *at = strstr(text, name);

    return at != NULL ? strtoull(at + strlen(name), NULL, 10) * 1024 : 0;
}

static void read_meminfo(struct victim_host *host)
{
    char text[512];

    (void)fly_file_read_text(AT_FDCWD, "/proc/meminfo", FILE_FOLLOW, text, sizeof text);
    if (strstr(text, "MemAvailable:") != NULL) {
        host->total_bytes = meminfo_bytes(text, "MemTotal:");
        host->available_bytes = meminfo_bytes(text, "MemAvailable:");
    }
}

static int64_t thread_cpu_us(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* Waits until the memory is free, or the next measurement would blame a second VM. */
static void evict(const struct pressure *p, enum cgroup_layout layout, const struct victim_vm *vm)
{
    char id[VMID_TEXT_SIZE];

    vmid_format(vm->id, id);
    fly_log_warn("vm.evicted", F_STR("vm", id), F_STR("reason", "the host is short of memory"),
                 F_U64("used_bytes", vm->used_bytes), F_U64("reserved_bytes", vm->reserved_bytes));
    cgroup_memory_evict(layout, p->vms, id);
    for (int turn = 0;
         turn < RELEASE_TURNS && cgroup_memory_used(layout, p->vms, id) > vm->reserved_bytes;
         turn++) {
        (void)poll(NULL, 0, RELEASE_PAUSE_MS);
    }
}

/* Returns the time until the next look. */
static int64_t look(struct pressure *p, uint64_t offered_bytes)
{
    const int64_t began_us = thread_cpu_us();
    const int64_t now_ms = fly_clock_boot_ms();
    const enum cgroup_layout layout = cgroup_memory_layout();
    struct victim_host host = {.offered_bytes = offered_bytes};
    char id[VMID_TEXT_SIZE];

    for (size_t i = 0; i < p->measured.count; i++) {
        struct victim_vm *vm = &p->measured.list[i];
        vmid_format(vm->id, id);
        victim_measure(vm, cgroup_memory_used(layout, p->vms, id), now_ms - p->measured_ms);
    }
    p->measured_ms = now_ms;
    read_meminfo(&host);
    const int64_t headroom = victim_headroom(&host, p->measured.list, p->measured.count);
    const struct victim_vm *victim =
        headroom < 0 ? victim_choose(p->measured.list, p->measured.count) : NULL;
    if (victim != NULL) {
        evict(p, layout, victim);
    }
    return victim_pause_ms(headroom, victim != NULL ? 0 : thread_cpu_us() - began_us);
}

static void *watch(void *user)
{
    struct pressure *p = user;

    FLY_CHECK(pthread_mutex_lock(&p->mutex) == 0);
    while (!p->stop) {
        if (!any_shares(&p->tracked)) {
            (void)pthread_cond_wait(&p->changed, &p->mutex);
            continue;
        }
        synchronise(p);
        const uint64_t offered_bytes = p->offered_bytes;
        FLY_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
        const int64_t pause_ms = look(p, offered_bytes);
        struct timespec until = {0};
        (void)clock_gettime(CLOCK_MONOTONIC, &until);
        const int64_t ns = until.tv_nsec + pause_ms * 1000000;
        until = (struct timespec){until.tv_sec + ns / 1000000000, ns % 1000000000};
        FLY_CHECK(pthread_mutex_lock(&p->mutex) == 0);
        while (!p->stop && pthread_cond_timedwait(&p->changed, &p->mutex, &until) == 0) {
        }
    }
    FLY_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
    return NULL;
}

/* --- other threads --- */

struct pressure *pressure_create(int vms)
{
    struct pressure *p = calloc(1, sizeof *p);
    pthread_condattr_t monotonic;

    FLY_CHECK(p != NULL);
    p->vms = vms;
    FLY_CHECK(pthread_mutex_init(&p->mutex, NULL) == 0 && pthread_condattr_init(&monotonic) == 0 &&
              pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0 &&
              pthread_cond_init(&p->changed, &monotonic) == 0);
    (void)pthread_condattr_destroy(&monotonic);
    return p;
}

void pressure_destroy(struct pressure *p)
{
    if (p == NULL) {
        return;
    }
    FLY_CHECK(pthread_mutex_lock(&p->mutex) == 0);
    p->stop = true;
    FLY_CHECK(pthread_cond_signal(&p->changed) == 0 && pthread_mutex_unlock(&p->mutex) == 0);
    FLY_CHECK(!p->started || pthread_join(p->thread, NULL) == 0);
    (void)pthread_cond_destroy(&p->changed);
    (void)pthread_mutex_destroy(&p->mutex);
    free(p->measured.list);
    free(p->tracked.list);
    free(p);
}

/* The thread takes no signals. If it cannot start, the next change of a VM tries again. */
static void start(struct pressure *p)
{
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    p->started = pthread_create(&p->thread, NULL, watch, p) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void pressure_track(struct pressure *p, uint64_t vm, uint64_t reserved_bytes, uint64_t limit_bytes,
                    uint64_t offered_bytes)
{
    const bool shares = reserved_bytes < limit_bytes;
    struct vms *vms = &p->tracked;

    FLY_CHECK(pthread_mutex_lock(&p->mutex) == 0);
    p->offered_bytes = offered_bytes != 0 ? offered_bytes : p->offered_bytes;
    if (find(vms, vm) == NULL) {
        const size_t at = place_of(vms, vm);
        reserve(vms, vms->count + 1);
        memmove(&vms->list[at + 1], &vms->list[at], (vms->count++ - at) * sizeof vms->list[0]);
        vms->list[at] =
            (struct victim_vm){.id = vm, .reserved_bytes = reserved_bytes, .shares = shares};
        FLY_CHECK(pthread_cond_signal(&p->changed) == 0);
    }
    if (shares && !p->started) {
        start(p);
    }
    FLY_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
}

void pressure_forget(struct pressure *p, uint64_t vm)
{
    struct vms *vms = &p->tracked;

    FLY_CHECK(pthread_mutex_lock(&p->mutex) == 0);
    if (find(vms, vm) != NULL) {
        const size_t at = place_of(vms, vm);
        memmove(&vms->list[at], &vms->list[at + 1], (--vms->count - at) * sizeof vms->list[0]);
    }
    FLY_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
}
