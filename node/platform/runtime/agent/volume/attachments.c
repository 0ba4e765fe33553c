/* attachments - which VMs have a volume, and whether another VM may have it. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "node/platform/runtime/keeper/fs/thin.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/fs/volume_image.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/model/service.h"
#include "proto/model/workload.h"

#define CONCURRENT "with-"

enum { LINE_SIZE = 200, THIN_NEEDS_BYTES = 10000000 };

/* --- who has it --- */

/* A VM that was destroyed may still be ending: it frees its volumes by itself. */
static bool has_vm(struct agent *a, const struct volume_holder *holder)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    bool has = agent_core_has(a->core, holder->vm);
    bool settled = a->settled;
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    return has || (!settled && folder_has(&a->vms, holder->id));
}

static bool read_attachment(struct agent *a, const char *owner, const char *name, const char *file,
                            struct volume_holder *out)
{
    char path[VOLUME_PATH_SIZE];
    char text[LINE_SIZE];
    struct fly_error error;
    ssize_t size = -1;
    char number[VOLUME_NUMBER_SIZE];

    *out = (struct volume_holder){.concurrent = strcmp(file, "vm") != 0};
    (void)snprintf(path, sizeof path, "%s/%s/%.32s", owner, name, file);
    if (folder_read(&a->volumes.dir, path, text, sizeof text, &size, &error) != FLY_OK ||
        size <= 0) {
        return false;
    }
    text[size] = '\0';
    if (sscanf(text, "%12s %*s %23s %63s %*s %63s", out->id, number, out->name, out->process) < 3) {
        return false;
    }
    out->place = (uint32_t)strtoul(number, NULL, 10);
    return vmid_parse(out->id, &out->vm);
}

bool volumes_holder(struct agent *a, const char *owner, const char *name, struct volume_holder *out)
{
    return read_attachment(a, owner, name, "vm", out) && has_vm(a, out);
}

/* With `ending`, it visits the VMs that were destroyed and still have a directory instead. */
static void each_attachment(struct agent *a, const char *owner, const char *name, bool ending,
                            volume_see_user *see, void *user)
{
    char path[VOLUME_PATH_SIZE];
    struct volume_holder holder;
    const struct dirent *entry = NULL;
    bool more = true;

    (void)snprintf(path, sizeof path, "%s/%s", owner, name);
    DIR *list = store_list(a->volumes.dir.fd, path);
    while (list != NULL && more && (entry = readdir(list)) != NULL) {
        const bool concurrent = strncmp(entry->d_name, CONCURRENT, strlen(CONCURRENT)) == 0;
        if ((!concurrent && strcmp(entry->d_name, "vm") != 0) ||
            !read_attachment(a, owner, name, entry->d_name, &holder)) {
            continue;
        }
        if (has_vm(a, &holder)) {
            more = ending || see(user, &holder);
        } else if (folder_has(&a->vms, holder.id)) {
            more = !ending || see(user, &holder);
        } else if (concurrent) {
            (void)unlinkat(dirfd(list), entry->d_name, 0);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
}

void volume_each_user(struct agent *a, const char *owner, const char *name, volume_see_user *see,
                      void *user)
{
    each_attachment(a, owner, name, false, see, user);
}

void volume_each_leaver(struct agent *a, const char *owner, const char *name, volume_see_user *see,
                        void *user)
{
    each_attachment(a, owner, name, true, see, user);
}

static bool see_first(void *user, const struct volume_holder *holder)
{
    *(struct volume_holder *)user = *holder;
    return false;
}

bool volumes_rival(struct agent *a, const char *owner, const Fly__V1__Volume *volume,
                   struct volume_holder *out)
{
    if (volume->shared) {
        return false;
    }
    if (volume->concurrent) {
        return volumes_holder(a, owner, volume->name, out);
    }
    *out = (struct volume_holder){.vm = 0};
    volume_each_user(a, owner, volume->name, see_first, out);
    return out->vm != 0;
}

/* --- whether a VM may have it --- */

/* 0: it does not exist. */
static uint64_t size_of(const struct agent *a, const char *owner, const char *name)
{
    char path[VOLUME_PATH_SIZE];
    struct stat info;

    (void)snprintf(path, sizeof path, "%s/%s/standby", owner, name);
    const bool has_standby = faccessat(a->volumes.dir.fd, path, F_OK, 0) == 0;
    (void)snprintf(path, sizeof path, "%s/%s", owner, name);
    const int uncovered = has_standby ? volume_image_uncover(a->volumes.dir.fd, path) : -1;
    (void)fly_append_string(path, sizeof path, "/disk");
    const int result = uncovered >= 0 ? fstatat(uncovered, "disk", &info, 0)
                                      : fstatat(a->volumes.dir.fd, path, &info, 0);
    if (uncovered >= 0) {
        (void)close(uncovered);
    }
    return result == 0 ? (uint64_t)info.st_size : 0;
}

static bool starts_thin(const Fly__V1__Volume *v)
{
    return v->size_bytes == 0 && thin_is_supported();
}

static uint64_t space_needed(const struct agent *a, const Fly__V1__Workload *w, size_t index)
{
    const Fly__V1__Volume *v = w->volumes[index];

    for (size_t i = 0; i < index; i++) {
        if (strcmp(w->volumes[i]->name, v->name) == 0) {
            return 0;
        }
    }
    const uint64_t size = size_of(a, w->owner, v->name);
    if (size == 0) {
        return starts_thin(v) ? THIN_NEEDS_BYTES : workload_volume(v);
    }
    return v->size_bytes > size ? v->size_bytes - size : 0;
}

enum fly_status volumes_check_disk(struct agent *a, const Fly__V1__Workload *w,
                                   struct fly_error *error)
{
    uint64_t fresh = 0;

    for (size_t i = 0; i < w->n_volumes; i++) {
        fresh += space_needed(a, w, i);
    }
    return fresh > 0
               ? folders_check_disk(a, fresh + folders_disk_needed(w), "the VM's volumes", error)
               : FLY_OK;
}

enum fly_status volumes_check(struct agent *a, const char *subject, struct fly_bytes description,
                              struct fly_error *error)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    struct volume_holder holder;
    enum fly_status status = workload_check(description, &arena, &w, NULL, error);

    if (status != FLY_OK || (w->n_volumes == 0 && w->release == NULL && !w->builder &&
                             !service_has_shared_network(w->service))) {
        return status;
    }
    if (strcmp(w->owner, subject) != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the VM's volumes or app belong to another user");
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (volumes_rival(a, subject, w->volumes[i], &holder)) {
            return fly_error_set(error, FLY_ALREADY_EXISTS, "%s", holder.name);
        }
    }
    return volumes_check_disk(a, w, error);
}

/* --- attaching it --- */

static uint32_t count_entries(const struct folder *folder)
{
    DIR *list = store_list(folder->fd, ".");
    const struct dirent *entry = NULL;
    uint32_t count = 0;

    while (list != NULL && (entry = readdir(list)) != NULL) {
        count += entry->d_name[0] != '.';
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    return count;
}

enum fly_status volume_open(struct agent *a, const char *owner, const char *name,
                            struct folder *out, struct fly_error *error)
{
    struct folder user = {.fd = -1, .lock_fd = -1};
    enum fly_status status = store_open(&user, &a->volumes.dir, owner, error);

    *out = (struct folder){.fd = -1, .lock_fd = -1};
    if (status == FLY_OK && !folder_has(&user, name) && count_entries(&user) >= VOLUMES_MAX) {
        status =
            fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                          "the host allows at most %d volumes per user: remove one", VOLUMES_MAX);
    }
    status = status == FLY_OK ? store_open(out, &user, name, error) : status;
    folder_close(&user);
    return status;
}

struct successor {
    struct agent *agent;
    struct volume_holder vm;
};

/* Two generations of one service, such as a database, must never run on a volume together. */
static bool see_predecessor(void *user, const struct volume_holder *old)
{
    const struct successor *s = user;
    char path[2 * VMID_TEXT_SIZE + sizeof VOLUME_AFTER];

    if (old->concurrent != s->vm.concurrent ||
        (old->concurrent && strcmp(old->name, s->vm.name) == 0 &&
         strcmp(old->process, s->vm.process) == 0)) {
        (void)snprintf(path, sizeof path, "%s/" VOLUME_AFTER "%s", s->vm.id, old->id);
        (void)mknodat(s->agent->vms.fd, path, S_IFREG | 0600, 0);
    }
    return true;
}

static const char *label_for(const Fly__V1__Volume *v, bool awaits_files)
{
    if (starts_thin(v)) {
        return VOLUME_LABEL_THIN;
    }
    return v->concurrent || v->fill || v->seed[0] != '\0' || awaits_files ? VOLUME_LABEL_NESTED
                                                                          : "-";
}

/* An undo may drop only what the failed release has written (upgrades.sh). */
static enum fly_status end_unserved(struct agent *a, const Fly__V1__Workload *w,
                                    const Fly__V1__Volume *v, struct fly_error *error)
{
    char path[VOLUME_PATH_SIZE];
    char text[LINE_SIZE] = "";
    char own[LINE_SIZE] = "";

    (void)snprintf(path, sizeof path, "%s/%s", w->owner, v->name);
    DIR *directory = store_list(a->volumes.dir.fd, path);
    if (directory == NULL) {
        return FLY_OK;
    }
    const ssize_t size =
        fly_file_read_text(dirfd(directory), VOLUME_UNSERVED, FILE_FOLLOW, text, sizeof text);
    bool ok = size < 0 && errno == ENOENT;
    if (size > 0 && w->release != NULL && !v->shared) {
        (void)snprintf(own, sizeof own, " %s %u\n", w->release->app, w->release->number);
        ok = strcmp(text + strcspn(text, " "), own) == 0;
    }
    ok =
        ok || (unlinkat(dirfd(directory), VOLUME_UNSERVED, 0) == 0 && fsync(dirfd(directory)) == 0);
    const int failure = errno;
    (void)closedir(directory);
    return ok ? FLY_OK
              : fly_error_set(error, FLY_UNAVAILABLE, "cannot attach volume '%s': %s", v->name,
                              strerror(failure));
}

static enum fly_status take(struct agent *a, const struct agent_vm *vm, const Fly__V1__Workload *w,
                            size_t place, struct fly_error *error)
{
    const Fly__V1__Volume *v = w->volumes[place];
    struct successor s = {.agent = a, .vm = {.concurrent = v->concurrent}};
    struct volume_holder holder;
    struct folder own;
    char text[LINE_SIZE];
    char file[sizeof CONCURRENT + VMID_TEXT_SIZE] = "vm";

    if (v->shared && size_of(a, w->owner, v->name) != 0) {
        return FLY_OK;
    }
    if (volumes_rival(a, w->owner, v, &holder) && holder.vm != vm->id) {
        return fly_error_set(error, FLY_ALREADY_EXISTS, "VM %s is using volume '%s'", holder.name,
                             v->name);
    }
    vmid_format(vm->id, s.vm.id);
    (void)fly_copy_string(s.vm.name, sizeof s.vm.name, vm->name);
    (void)fly_copy_string(s.vm.process, sizeof s.vm.process,
                          w->release != NULL ? w->release->process : "");
    if (v->shared || v->concurrent) {
        (void)snprintf(file, sizeof file, "%s%s", v->shared ? "for-" : CONCURRENT, s.vm.id);
    }
    if (!v->shared) {
        each_attachment(a, w->owner, v->name, true, see_predecessor, &s);
    }
    enum fly_status status = volume_open(a, w->owner, v->name, &own, error);
    const char *label = label_for(v, status == FLY_OK && folder_has(&own, VOLUME_AWAITED));
    const int size =
        snprintf(text, sizeof text, "%s %llu %zu %s %s %s\n", s.vm.id,
                 (unsigned long long)v->size_bytes, place, s.vm.name, label, s.vm.process);
    status = status == FLY_OK ? folder_write(&own, file, text, (size_t)size, error) : status;
    folder_close(&own);
    if (status == FLY_OK) {
        volume_witness_add(a, w->owner, v->name);
    }
    return status;
}

enum fly_status volumes_take(struct agent *a, const struct agent_vm *vm, const Fly__V1__Workload *w,
                             struct fly_error *error)
{
    enum fly_status status = volumes_check_present(a, w, error);

    for (size_t i = 0; i < w->n_volumes && status == FLY_OK; i++) {
        status = take(a, vm, w, i, error);
        status = status == FLY_OK ? end_unserved(a, w, w->volumes[i], error) : status;
    }
    return status;
}
