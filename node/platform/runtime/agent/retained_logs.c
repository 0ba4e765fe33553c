/*
 * retained_logs - keeps the logs of apps' destroyed replicas, within limits of age and size.
 *
 *   vms/ID/replica   a packed fly.v1.RetainedLog: the app and release to which the VM belongs
 *   logs/ID/         that file and the log, after the VM's directory has been removed
 */
#include "node/platform/runtime/agent/retained_logs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/model/workload.h"

enum { NOTE_MAX = 512, PATH_SIZE = 32 };

static const char note_name[] = "replica";
static const char *const log_names[] = {"log.0", "log.1"};

static const char *path_of(uint64_t vm, const char *name, char out[static PATH_SIZE])
{
    char id[VMID_TEXT_SIZE];

    vmid_format(vm, id);
    (void)snprintf(out, PATH_SIZE, "%s/%s", id, name);
    return out;
}

/* `parent` is vms/ or logs/. The caller frees the result; NULL: the VM is not a replica. */
static Fly__V1__RetainedLog *read_note(int parent, uint64_t vm)
{
    char path[PATH_SIZE];
    uint8_t packed[NOTE_MAX];
    const ssize_t size =
        fly_file_read(parent, path_of(vm, note_name, path), FILE_NOFOLLOW, packed, sizeof packed);

    return size > 0 ? fly__v1__retained_log__unpack(NULL, (size_t)size, packed) : NULL;
}

static void free_note(Fly__V1__RetainedLog *note)
{
    fly__v1__retained_log__free_unpacked(note, NULL);
}

/* Not synced, so that a start does not wait for the disk. Each later step repairs a lost note. */
static void write_note(struct agent *a, uint64_t vm, const Fly__V1__RetainedLog *note)
{
    char path[PATH_SIZE];
    uint8_t packed[NOTE_MAX];

    if (fly__v1__retained_log__get_packed_size(note) > sizeof packed) {
        return;
    }
    const size_t size = fly__v1__retained_log__pack(note, packed);
    const int fd = openat(a->vms.fd, path_of(vm, note_name, path),
                          O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd >= 0) {
        if (!fly_write_all(fd, packed, size)) {
            (void)unlinkat(a->vms.fd, path, 0);
        }
        (void)close(fd);
    }
}

void retained_logs_note(struct agent *a, const struct agent_vm *vm)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    Fly__V1__RetainedLog *known = read_note(a->vms.fd, vm->id);
    Fly__V1__RetainedLog note = FLY__V1__RETAINED_LOG__INIT;
    const Fly__V1__Workload *w = NULL;
    struct fly_error error;
    char id[VMID_TEXT_SIZE];
    char path[PATH_SIZE];

    if (known != NULL) {
        free_note(known);
        return;
    }
    if (store_read(a, &vm->workload, &arena, &w, &error) != FLY_OK || w->release == NULL ||
        w->owner[0] == '\0' || strcmp(w->release->app, vm->name) != 0) {
        return;
    }
    vmid_format(vm->id, id);
    note.vm = id;
    note.owner = w->owner;
    note.app = w->release->app;
    note.release = w->release->number;
    note.process = w->release->process;
    note.release_ms = w->release->time_ms;
    if (faccessat(a->vms.fd, path_of(vm->id, log_names[0], path), F_OK, 0) != 0) {
        note.started_ms = fly_clock_wall_ms();
    }
    write_note(a, vm->id, &note);
}

/* --- the index --- */

static void remove_files(const struct retained_logs *r, uint64_t vm)
{
    char path[PATH_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(log_names); i++) {
        (void)unlinkat(r->dir.fd, path_of(vm, log_names[i], path), 0);
    }
    (void)unlinkat(r->dir.fd, path_of(vm, note_name, path), 0);
    (void)unlinkat(r->dir.fd, path_of(vm, "", path), AT_REMOVEDIR);
}

void retained_logs_remove(struct retained_logs *r, size_t index)
{
    remove_files(r, r->list[index].vm);
    free_note(r->list[index].log);
    r->count--;
    memmove(&r->list[index], &r->list[index + 1], (r->count - index) * sizeof r->list[0]);
}

/* Adds logs/ID to the index, or removes the directory if it is incomplete. */
static void load(struct retained_logs *r, uint64_t vm)
{
    Fly__V1__RetainedLog *log = read_note(r->dir.fd, vm);
    char path[PATH_SIZE];
    struct stat info;

    if (log == NULL || fstatat(r->dir.fd, path_of(vm, "", path), &info, 0) != 0) {
        free_note(log);
        remove_files(r, vm);
        return;
    }
    log->ended_ms = (int64_t)info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1000000;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(log_names); i++) {
        if (fstatat(r->dir.fd, path_of(vm, log_names[i], path), &info, 0) == 0) {
            log->size += (uint64_t)info.st_size;
        }
    }
    r->list = reallocarray(r->list, r->count + 1, sizeof r->list[0]);
    FLY_CHECK(r->list != NULL);
    size_t at = r->count++;
    for (; at > 0 && r->list[at - 1].log->ended_ms <= log->ended_ms; at--) {
        r->list[at] = r->list[at - 1];
    }
    r->list[at] = (struct retained_log){.vm = vm, .log = log};
}

/* Whether the log fits beside the newer logs before it. */
static bool fits(const struct retained_logs *r, size_t index)
{
    const Fly__V1__RetainedLog *log = r->list[index].log;
    uint64_t host_bytes = log->size;
    uint64_t app_bytes = log->size;
    size_t app_count = 1;

    for (size_t i = 0; i < index; i++) {
        const Fly__V1__RetainedLog *newer = r->list[i].log;
        host_bytes += newer->size;
        if (strcmp(newer->app, log->app) == 0 && strcmp(newer->owner, log->owner) == 0) {
            app_bytes += newer->size;
            app_count++;
        }
    }
    return index < RETAINED_HOST_LOGS && host_bytes <= RETAINED_HOST_BYTES &&
           app_count <= RETAINED_APP_LOGS && app_bytes <= RETAINED_APP_BYTES;
}

static void enforce_limits(struct retained_logs *r)
{
    for (size_t i = 0; i < r->count;) {
        if (fits(r, i)) {
            i++;
        } else {
            retained_logs_remove(r, i);
        }
    }
}

void retained_logs_expire(struct retained_logs *r)
{
    const struct timeline timeline = clock_watch_timeline();

    for (size_t i = r->count; i > 0; i--) {
        if (timeline_age_ms(&timeline, r->list[i - 1].log->ended_ms) > RETAINED_MS) {
            retained_logs_remove(r, i - 1);
        }
    }
}

void retained_logs_init(struct retained_logs *r)
{
    *r = (struct retained_logs){.dir = {.fd = -1, .lock_fd = -1}};
    fly_list_init(&r->waiting);
}

enum fly_status retained_logs_open(struct retained_logs *r, const struct folder *state,
                                   struct fly_error *error)
{
    const enum fly_status status = store_open(&r->dir, state, "logs", error);
    DIR *dir = status == FLY_OK ? store_list(r->dir.fd, ".") : NULL;
    const struct dirent *entry = NULL;
    uint64_t vm = 0;

    if (dir == NULL) {
        return status;
    }
    while ((entry = readdir(dir)) != NULL) {
        if (vmid_parse(entry->d_name, &vm)) {
            load(r, vm);
        }
    }
    (void)closedir(dir);
    retained_logs_expire(r);
    enforce_limits(r);
    return FLY_OK;
}

void retained_logs_close(struct retained_logs *r)
{
    for (struct fly_list *at = r->waiting.next, *next; at != &r->waiting; at = next) {
        next = at->next;
        free(FLY_CONTAINER(at, struct retained_wait, link));
    }
    for (size_t i = 0; i < r->count; i++) {
        free_note(r->list[i].log);
    }
    free(r->list);
    folder_close(&r->dir);
}

/* The note moves last, and marks the directory as complete. */
void retained_logs_keep(struct agent *a, uint64_t vm)
{
    struct retained_logs *r = &a->logs;
    char path[PATH_SIZE];

    if (faccessat(a->vms.fd, path_of(vm, note_name, path), F_OK, 0) != 0) {
        return;
    }
    bool ok = mkdirat(r->dir.fd, path_of(vm, "", path), 0700) == 0;
    for (size_t i = 0; ok && i < FLY_ARRAY_COUNT(log_names); i++) {
        (void)path_of(vm, log_names[i], path);
        ok = renameat(a->vms.fd, path, r->dir.fd, path) == 0 || errno == ENOENT;
    }
    (void)path_of(vm, note_name, path);
    if (!ok || renameat(a->vms.fd, path, r->dir.fd, path) != 0) {
        const char *cause = strerror(errno);
        vmid_format(vm, path);
        fly_log_warn("agent.log_not_retained", F_STR("vm", path), F_STR("error", cause));
        remove_files(r, vm);
        return;
    }
    load(r, vm);
    enforce_limits(r);
}

Fly__V1__RetainedLog *retained_logs_pending(const struct agent *a, uint64_t vm)
{
    return read_note(a->vms.fd, vm);
}

Fly__V1__RetainedLog *retained_logs_describe(const struct agent *a, uint64_t vm)
{
    Fly__V1__RetainedLog *note = read_note(a->vms.fd, vm);

    return note != NULL ? note : read_note(a->logs.dir.fd, vm);
}
