/*
 * volumes - disks of a host that outlive its VMs, below `volumes` in the state folder. Each is a
 * file system in a file, whose users have the numbers of an image: the keeper of a VM mounts it
 * with the VM's own (node/keeper/fs/root.h).
 *
 *   OWNER/NAME/disk         the volume, with all of its blocks set aside
 *   OWNER/NAME/vm           the VM that has it, or had it last: "ID SIZE PLACE NAME"
 *   OWNER/NAME/for-ID       the same line from a one-off VM, until `disk` has been created for it
 *   OWNER/NAME/disk.users   the locks of the keepers that mount it (node/keeper/fs/volume.h)
 *   OWNER/NAME/snapshot-N   a copy, of which only what is in it takes room
 *   OWNER/NAME/new          the next `disk` or snapshot, which is not whole yet
 *   OWNER/NAME/frozen       exists while writers wait for a copy
 *   OWNER/NAME/lock         held by who changes it
 *   OWNER/NAME/words        what the last change said; empty: all went well
 *
 * The lock on `disk` is that of its loop device: it ends with the last process of its VMs.
 * volumes.sh does what takes long.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/model/workload.h"

enum { HOLDER_SIZE = 160 };

__asm__(".section .rodata\nfly_volumes_script:\n.incbin \"" FLY_VOLUMES_SCRIPT
        "\"\n.byte 0\n.previous");
extern const char fly_volumes_script[] __asm__("fly_volumes_script");

const char *volumes_script(void)
{
    return fly_volumes_script;
}

/* A VM that was destroyed may still be ending: it frees its volumes by itself. */
static bool has_vm(struct agent *a, const struct volume_holder *holder)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    bool has = agent_core_has(a->core, holder->vm);
    bool settled = a->settled;
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    return has || (!settled && folder_has(&a->vms, holder->id));
}

bool volumes_holder(struct agent *a, const char *owner, const char *name, struct volume_holder *out)
{
    char path[FLY_SUBJECT_SIZE + FLY_NAME_SIZE + 4];
    char text[HOLDER_SIZE];
    struct fly_error error;
    ssize_t size = -1;

    *out = (struct volume_holder){.vm = 0};
    (void)snprintf(path, sizeof path, "%s/%s/vm", owner, name);
    if (folder_read(&a->volumes.dir, path, text, sizeof text, &size, &error) != FLY_OK ||
        size <= 0) {
        return false;
    }
    text[size] = '\0';
    return sscanf(text, "%12s %*u %u %63s", out->id, &out->place, out->name) == 3 &&
           vmid_parse(out->id, &out->vm) && has_vm(a, out);
}

static bool is_there(const struct agent *a, const char *owner, const char *name)
{
    char path[FLY_SUBJECT_SIZE + FLY_NAME_SIZE + 8];

    (void)snprintf(path, sizeof path, "%s/%s/disk", owner, name);
    return folder_has(&a->volumes.dir, path);
}

enum fly_status volumes_check_disk(struct agent *a, const Fly__V1__Workload *w,
                                   struct fly_error *error)
{
    uint64_t fresh = 0;

    for (size_t i = 0; i < w->n_volumes; i++) {
        fresh += is_there(a, w->owner, w->volumes[i]->name) ? 0 : workload_volume(w->volumes[i]);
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

    if (status != FLY_OK || (w->n_volumes == 0 && w->release == NULL)) {
        return status;
    }
    if (strcmp(w->owner, subject) != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the VM's volumes or app belong to another user");
    }
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (!w->volumes[i]->shared && volumes_holder(a, subject, w->volumes[i]->name, &holder)) {
            return fly_error_set(error, FLY_ALREADY_EXISTS, "%s", holder.name);
        }
    }
    return volumes_check_disk(a, w, error);
}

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

static enum fly_status take(struct agent *a, const struct agent_vm *vm, const char *owner,
                            const Fly__V1__Volume *volume, size_t place, struct fly_error *error)
{
    struct folder user = {.fd = -1, .lock_fd = -1};
    struct folder own = {.fd = -1, .lock_fd = -1};
    struct volume_holder holder;
    char id[VMID_TEXT_SIZE];
    char text[HOLDER_SIZE];
    char request[VMID_TEXT_SIZE + 4];

    if (volume->shared && is_there(a, owner, volume->name)) {
        return FLY_OK;
    }
    if (!volume->shared && volumes_holder(a, owner, volume->name, &holder) && holder.vm != vm->id) {
        return fly_error_set(error, FLY_ALREADY_EXISTS, "VM %s is using volume '%s'", holder.name,
                             volume->name);
    }
    enum fly_status status = store_open(&user, &a->volumes.dir, owner, error);
    if (status == FLY_OK && !folder_has(&user, volume->name) &&
        count_entries(&user) >= VOLUMES_MAX) {
        status =
            fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                          "the host allows at most %d volumes per user: remove one", VOLUMES_MAX);
    }
    status = status == FLY_OK ? store_open(&own, &user, volume->name, error) : status;
    if (status == FLY_OK) {
        vmid_format(vm->id, id);
        int size = snprintf(text, sizeof text, "%s %llu %zu %s\n", id,
                            (unsigned long long)workload_volume(volume), place, vm->name);
        (void)snprintf(request, sizeof request, "for-%s", id);
        status = folder_write(&own, volume->shared ? request : "vm", text, (size_t)size, error);
    }
    folder_close(&own);
    folder_close(&user);
    return status;
}

enum fly_status volumes_take(struct agent *a, const struct agent_vm *vm, const Fly__V1__Workload *w,
                             struct fly_error *error)
{
    enum fly_status status = FLY_OK;

    for (size_t i = 0; i < w->n_volumes && status == FLY_OK; i++) {
        status = take(a, vm, w->owner, w->volumes[i], i, error);
    }
    return status;
}
