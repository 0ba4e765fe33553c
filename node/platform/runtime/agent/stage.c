/* stage - checks and stores the workload of a launch, or that of a release without a VM. */
#include <string.h>

#include "fly/v1/slice.pb-c.h"
#include "node/platform/runtime/agent/access/grant.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/programs.h"
#include "proto/base/id.h"
#include "proto/model/workload.h"

/* The directory must be the uploader's or the app's: knowing a digest is not enough. */
static enum fly_status check_folder(struct agent *a, const Fly__V1__Workload *w,
                                    const char *uploader, struct fly_error *error)
{
    struct fly_workload folder;

    if (w->folder.len == 0) {
        return FLY_OK;
    }
    memcpy(folder.bytes, w->folder.data, sizeof folder.bytes);
    if (folders_sent(a, uploader, &folder)) {
        return strcmp(uploader, w->owner) == 0 ? FLY_OK
                                               : folders_grant(a, w->owner, &folder, error);
    }
    return releases_use_folder(a, w->owner, w->release->app, &folder) &&
                   folders_sent(a, w->owner, &folder)
               ? FLY_OK
               : fly_error_set(error, FLY_NOT_FOUND, "the app's directory is not on this host");
}

/* A replica of the app may hold a volume, because the rollout stops that replica first. */
static enum fly_status check_volumes(struct agent *a, const Fly__V1__Workload *w,
                                     struct fly_error *error)
{
    struct volume_holder holder;

    for (size_t i = 0; i < w->n_volumes; i++) {
        if (volumes_rival(a, w->owner, w->volumes[i], &holder) &&
            strcmp(holder.name, w->release->app) != 0) {
            return fly_error_set(error, FLY_ALREADY_EXISTS, "%s", holder.name);
        }
    }
    return volumes_check_present(a, w, error) == FLY_OK ? volumes_check_disk(a, w, error)
                                                        : error->status;
}

static bool can_run(struct agent *a, const struct agent_upload *of, const Fly__V1__Workload *w,
                    struct fly_error *error)
{
    return (variables_have(a, of, "PATH") || programs_check(a, of->bytes, error) == FLY_OK) &&
           grant_check_packed(a->config.host_access, a->dir, of->bytes, error) == FLY_OK &&
           folders_check_disk(a, folders_disk_needed(w), "the VM's disk", error) == FLY_OK &&
           check_volumes(a, w, error) == FLY_OK;
}

static void stage(struct agent *a, const Fly__V1__StagedWorkload *q, struct agent_told *told)
{
    struct fly_error *error = &told->error;
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    struct agent_upload of = {.bytes = {q->workload.data, q->workload.len},
                              .env = {q->env.data, q->env.len}};
    const Fly__V1__Workload *w = NULL;

    if (workload_check(of.bytes, &arena, &w, &of.digest, error) != FLY_OK) {
        return;
    }
    if (w->release == NULL || !fly_name_ok(w->owner) || !fly_name_ok(q->uploader)) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT,
                            "a staged workload needs a release and an owner");
        return;
    }
    if (q->runs && !can_run(a, &of, w, error)) {
        return;
    }
    if (check_folder(a, w, q->uploader, error) != FLY_OK) {
        told->have = AGENT_LACKS_FOLDER;
    } else if (layers_check(a, of.bytes, error) != FLY_OK) {
        told->have = AGENT_LACKS_LAYER;
    } else if (variables_write(a, &of, error) == FLY_OK &&
               store_write(a, &of.digest, of.bytes, error) == FLY_OK) {
        /* With its own PATH, a workload may find a runtime anywhere. */
        told->have = variables_have(a, &of, "PATH") ? 0 : programs_needed_runtimes(a, w);
    }
}

void stage_answer(struct agent *a, struct fly_bytes question, uint64_t ticket)
{
    Fly__V1__StagedWorkload *q =
        fly__v1__staged_workload__unpack(NULL, question.size, question.data);
    struct agent_told told = {.error.status = FLY_OK};

    if (q == NULL) {
        (void)fly_error_set(&told.error, FLY_INVALID_ARGUMENT, "the staged workload is malformed");
    } else {
        stage(a, q, &told);
        fly__v1__staged_workload__free_unpacked(q, NULL);
    }
    a->hooks.told(a->hooks.user, ticket, &told);
}

void stage_launch(struct agent *a, const struct agent_upload *of, struct fly_error *error)
{
    if ((variables_have(a, of, "PATH") || programs_check(a, of->bytes, error) == FLY_OK) &&
        grant_check_packed(a->config.host_access, a->dir, of->bytes, error) == FLY_OK &&
        folders_check(a, of->subject, of->bytes, error) == FLY_OK &&
        layers_check(a, of->bytes, error) == FLY_OK &&
        volumes_check(a, of->subject, of->bytes, error) == FLY_OK &&
        variables_write(a, of, error) == FLY_OK) {
        (void)store_write(a, &of->digest, of->bytes, error);
    }
}
