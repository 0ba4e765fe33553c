/* standby_permits - decides whether a VM may start with volumes that belong to a group. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/agent/standby_parts.h"
#include "node/platform/runtime/agent/standbys.h"
#include "node/platform/runtime/standby/ballast.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

static size_t index_of(const struct id_set *set, uint64_t id)
{
    size_t at = 0;

    while (at < set->count && set->ids[at] != id) {
        at++;
    }
    return at;
}

static void set_member(struct id_set *set, uint64_t id, bool member)
{
    const size_t at = index_of(set, id);

    if (member && at == set->count) {
        set->ids = reallocarray(set->ids, set->count + 1, sizeof id);
        FLY_CHECK(set->ids != NULL);
        set->ids[set->count++] = id;
    } else if (!member && at < set->count) {
        set->ids[at] = set->ids[--set->count];
    }
}

struct standbys *standbys_of(struct agent *a)
{
    if (a->standbys == NULL) {
        a->standbys = calloc(1, sizeof *a->standbys);
        FLY_CHECK(a->standbys != NULL);
        fly_list_init(&a->standbys->runs);
        fly_list_init(&a->standbys->checkers);
        fly_list_init(&a->standbys->confirmations);
        fly_list_init(&a->standbys->memory_rounds);
    }
    return a->standbys;
}

void standbys_tell(struct agent *a, uint64_t ticket, const Fly__V1__StandbyAnswer *answer)
{
    uint8_t *packed = malloc(fly__v1__standby_answer__get_packed_size(answer) + 1);

    FLY_CHECK(packed != NULL);
    const struct agent_told told = {
        .bytes = {packed, fly__v1__standby_answer__pack(answer, packed)}};
    a->hooks.told(a->hooks.user, ticket, &told);
    free(packed);
}

bool permits_include(const struct standbys *s, uint64_t group)
{
    return index_of(&s->permitted, group) < s->permitted.count;
}

void permits_wake(struct agent *a)
{
    struct id_set *waiting = &standbys_of(a)->waiting;

    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    for (; waiting->count > 0; waiting->count--) {
        agent_core_wait(a->core, waiting->ids[waiting->count - 1], NULL, fly_clock_boot_ms());
    }
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    loop_set(&a->loop, &a->step, 0);
}

void permits_set(struct agent *a, uint64_t group, bool open)
{
    struct standbys *s = standbys_of(a);

    if (open != permits_include(s, group)) {
        set_member(&s->permitted, group, open);
        if (open) {
            permits_wake(a);
        }
    }
}

bool standbys_have_image(const struct agent *a, const char *owner, const char *volume)
{
    char path[PATH_MAX + 2 * FLY_NAME_SIZE + 32];

    (void)snprintf(path, sizeof path, "%s/volumes/%s/%s/disk", a->dir, owner, volume);
    /* An export does not answer while a flush waits for a synchronous standby. */
    return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &(struct statx){.stx_mask = 0}) == 0;
}

static const char *shared_volume(const Fly__V1__StandbyCopy *copy, const Fly__V1__Workload *w)
{
    for (size_t i = 0; strcmp(copy->owner, w->owner) == 0 && i < w->n_volumes; i++) {
        for (size_t k = 0; k < copy->n_volumes; k++) {
            if (strcmp(copy->volumes[k], w->volumes[i]->name) == 0) {
                return w->volumes[i]->name;
            }
        }
    }
    return NULL;
}

static enum fly_status judge(struct agent *a, int dir, const Fly__V1__StandbyCopy *copy,
                             const char *volume, struct fly_error *error)
{
    if (copy->role == ROLE_OLD) {
        return standbys_have_image(a, copy->owner, volume)
                   ? FLY_OK
                   : fly_error_set(error, FLY_FAILED_PRECONDITION,
                                   "the host has only an old copy of volume '%s'", volume);
    }
    return permits_include(standbys_of(a), copy->id) && layout_is_tracked(dir)
               ? FLY_OK
               : fly_error_set(
                     error, FLY_ABORTED,
                     "waiting for the right to write to volume '%s': see `flyrpc volume list`",
                     volume);
}

enum fly_status standbys_admit(struct agent *a, uint64_t vm, const Fly__V1__Workload *w,
                               struct fly_error *error)
{
    char path[PATH_MAX + 16];
    enum fly_status status = FLY_OK;

    if (w->n_volumes > 0) {
        ballast_fill(a->dir);
    }
    (void)snprintf(path, sizeof path, "%s/standby", a->dir);
    DIR *list = w->n_volumes > 0 ? store_list(AT_FDCWD, path) : NULL;
    if (list == NULL) {
        return FLY_OK;
    }
    for (const struct dirent *e = readdir(list); e != NULL && status != FLY_ABORTED;
         e = readdir(list)) {
        const int dir = e->d_name[0] != '.'
                            ? openat(dirfd(list), e->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC)
                            : -1;
        Fly__V1__StandbyCopy *copy = dir >= 0 ? layout_read(dir) : NULL;
        const char *volume = copy != NULL ? shared_volume(copy, w) : NULL;
        const enum fly_status its = volume != NULL ? judge(a, dir, copy, volume, error) : FLY_OK;
        status = its != FLY_OK ? its : status;
        layout_free(copy);
        if (dir >= 0) {
            (void)close(dir);
        }
    }
    (void)closedir(list);
    if (status == FLY_ABORTED) {
        char id[VMID_TEXT_SIZE];
        vmid_format(vm, id);
        fly_log_info("agent.volume_waits", F_STR("vm", id));
        set_member(&standbys_of(a)->waiting, vm, true);
        FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
        agent_core_wait(a->core, vm, error->text, fly_clock_boot_ms());
        FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    }
    return status;
}
