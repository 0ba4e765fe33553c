#include "node/platform/runtime/keeper/start_watch.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/fanotify.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/mapped_writes.h"
#include "node/platform/runtime/keeper/net/requests.h"
#include "node/platform/runtime/keeper/private_net/service_names.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"

enum {
    LOOK_MS = 250,
    MAPPED_MS = 750,
    IDLE_MS = 120000,       /* longer than any pause that a rollout allows */
    WATCH_MS = 3 * 3600000, /* the kernel limits the number of fanotify groups */
    READS_MAX = 256,        /* in one look; enough for a full queue */
    BUFFER_SIZE = 4096,
    PATH_SIZE = 64,
    NS_PER_MS = 1000000,
};

static void stop(struct start_watch *w)
{
    loop_unset(&w->timer);
    if (w->events >= 0) {
        (void)close(w->events);
    }
    w->events = -1;
}

/* Services may share a volume. A process that has exited counts as one of this VM. */
static bool is_of_other_vm(const struct start_watch *w, int32_t pid)
{
    char path[PATH_SIZE];
    char groups[BUFFER_SIZE] = "";

    (void)snprintf(path, sizeof path, "/proc/%d/cgroup", (int)pid);
    return fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, groups, sizeof groups) > 0 &&
           strstr(groups, "/fly-") != NULL && strstr(groups, w->vm->id) == NULL;
}

/* Empties the queue, and returns whether the VM has written. */
static bool take_events(const struct start_watch *w)
{
    uint8_t buffer[BUFFER_SIZE];
    struct fanotify_event_metadata event = {.event_len = 0};
    int32_t other = -1;
    bool wrote = false;
    ssize_t size = 0;

    for (int i = 0; i < READS_MAX && (size = read(w->events, buffer, sizeof buffer)) > 0; i++) {
        for (size_t at = 0; !wrote && at + sizeof event <= (size_t)size; at += event.event_len) {
            memcpy(&event, buffer + at, sizeof event);
            wrote = event.pid != other && !is_of_other_vm(w, event.pid);
            other = event.pid;
        }
    }
    return wrote;
}

/* A change that fanotify has reported already does not count again. */
static bool take_mapped_writes(struct start_watch *w, int64_t now_ms)
{
    if (now_ms < w->mapped_ms) {
        return false;
    }
    const int64_t changed_ns = mapped_writes_latest_ns(w->cgroup, w->volumes);
    const bool wrote = changed_ns > w->changed_ns;
    w->changed_ns = wrote ? changed_ns : w->changed_ns;
    w->mapped_ms = now_ms + MAPPED_MS;
    return wrote;
}

/* The temporary server of a database's first start listens only on localhost or a Unix socket. */
static bool has_finished(const struct start_watch *w, int64_t now_ms)
{
    return w->life->state == LIFE_STARTED &&
           (service_of(w->vm) == NULL || now_ms - w->state.written_ms >= IDLE_MS ||
            requests_tcp_offered(w->inside) || requests_udp_bound(w->inside));
}

static void look(struct loop_timer *timer)
{
    struct start_watch *w = FLY_CONTAINER(timer, struct start_watch, timer);
    const struct start_state before = w->state;
    const int64_t now_ms = fly_clock_boot_ms();
    const bool reported = take_events(w);

    w->changed_ns = reported ? fly_clock_wall_ms() * NS_PER_MS : w->changed_ns;
    if (reported || take_mapped_writes(w, now_ms)) {
        w->state.written_ms = now_ms;
        w->state.flags |= START_WROTE;
    }
    if (!w->life->alive) {
        w->state.flags &= ~(uint64_t)START_RUNNING;
    } else if (has_finished(w, now_ms)) {
        w->state.flags |= START_FINISHED;
    }
    if (w->state.flags != before.flags || w->state.written_ms != before.written_ms) {
        start_state_store(&w->state);
    }
    if (!w->life->alive || (w->state.flags & START_FINISHED) != 0) {
        stop(w);
    } else if (now_ms - w->state.began_ms >= WATCH_MS) {
        stop(w);
        start_state_drop();
    } else {
        loop_set(w->loop, timer, LOOK_MS);
    }
}

static void on_database(struct database_guard *guard)
{
    struct start_watch *w = FLY_CONTAINER(guard, struct start_watch, databases);
    const bool has_file = w->events >= 0 || (w->state.flags & START_FINISHED) != 0;

    if (has_file && (w->state.flags & START_DATABASE) == 0) {
        w->state.flags |= START_DATABASE;
        start_state_store(&w->state);
    }
}

void start_watch_init(struct start_watch *w, struct output *output)
{
    w->databases = (struct database_guard){
        .loop = w->loop, .vm = w->vm, .cgroup = w->cgroup, .output = output, .found = on_database};
    w->events = -1;
    w->timer.due = look;
    start_state_drop();
}

void start_watch_begin(struct start_watch *w, const struct volume_mounts *volumes)
{
    const uint64_t mask = FAN_MODIFY | FAN_ATTRIB | FAN_CREATE | FAN_DELETE | FAN_MOVE | FAN_ONDIR;
    const int64_t now_ms = fly_clock_boot_ms();
    char path[PATH_SIZE];

    w->volumes = volumes;
    w->changed_ns = fly_clock_wall_ms() * NS_PER_MS;
    traffic_begin(&w->traffic, w->vm, volumes);
    database_guard_begin(&w->databases);
    if (volumes->count == 0 || (w->state.flags & START_FINISHED) != 0) {
        return;
    }
    if (w->events < 0) {
        w->events = fanotify_init(FAN_REPORT_FID | FAN_NONBLOCK | FAN_CLOEXEC, O_RDONLY);
    }
    for (size_t i = 0; i < volumes->count && w->events >= 0; i++) {
        (void)snprintf(path, sizeof path, VOLUME_DISK, i);
        if (fanotify_mark(w->events, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, mask, AT_FDCWD, path) !=
            0) {
            stop(w);
        }
    }
    if (w->events < 0) {
        start_state_drop();
        return;
    }
    w->state = (struct start_state){
        now_ms, now_ms, START_RUNNING | (w->state.flags & (START_WROTE | START_DATABASE))};
    start_state_store(&w->state);
    loop_set(w->loop, &w->timer, LOOK_MS);
}

void start_watch_rest(struct start_watch *w)
{
    database_guard_end(&w->databases);
    traffic_end(&w->traffic, w->vm, w->inside);
}
