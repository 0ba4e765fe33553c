#include "client/command/database/upgrade_volumes.h"

#include <string.h>

#include "client/apps/trash/deletion.h"
#include "client/cli/say.h"
#include "client/deploy/compose/stack.h"
#include "client/deploy/rollout/missing_volume.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"
#include "proto/model/mounts.h"

enum { REMOVE_MS = 120000, LOOK_MS = 200 };

const char *upgrade_data_volume(const struct program *server)
{
    const Fly__V1__Variable *path = variables_get(&server->variables, "PGDATA");

    for (size_t i = 0; path != NULL && i < server->workload.n_volumes; i++) {
        const Fly__V1__Volume *v = server->workload.volumes[i];
        if (strcmp(v->path, path->value) == 0 && v->subpath[0] == '\0') {
            return v->name;
        }
    }
    return NULL;
}

int upgrade_volumes_name(const struct database *d, struct upgrade_plan *plan)
{
    const char *prefix = stack_format("%s_", d->app.name);
    const char *old = upgrade_data_volume(d->app.previous);

    if (old == NULL || strncmp(old, prefix, strlen(prefix)) != 0) {
        return deploy_refuse(
            d->app.command, DATABASE_REFUSED,
            "%s must mount a volume of its own at PGDATA, as `flyrpc databases add postgres "
            "--print-compose` shows",
            d->app.name);
    }
    const int stem = (int)missing_volume_stem(old);
    plan->old_volume = old;
    plan->new_volume = stack_format("%.*s" UPGRADED_VOLUME_INFIX "%u", stem, old, plan->major);
    plan->work_volume = stack_format("%.*s" UPGRADE_WORK_SUFFIX, stem, old);
    if (strlen(plan->new_volume) >= VOLUME_NAME_SIZE) {
        return deploy_refuse(d->app.command, DATABASE_REFUSED,
                             "the name of the new volume, %s, would be too long", plan->new_volume);
    }
    return EXIT_DONE;
}

/* NULL: a failure was shown. A host that does not answer may be the database's. */
static const Fly__V1__VolumesReply *list(const struct database *d, struct rpc_reply *reply,
                                         int *code)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;

    rpc_reply_fini(reply);
    *reply = (struct rpc_reply){0};
    request.subject = (char *)(uintptr_t)d->app.owner;
    return command_call(d->app.command, &rpc_edge_volumes, &request.base, false, reply, code) ==
                   FLY_OK
               ? (const Fly__V1__VolumesReply *)reply->message
               : NULL;
}

static const Fly__V1__HostVolume *find(const Fly__V1__VolumesReply *all, const char *name)
{
    for (size_t i = 0; all != NULL && i < all->n_volumes; i++) {
        if (strcmp(all->volumes[i]->name, name) == 0) {
            return all->volumes[i];
        }
    }
    return NULL;
}

/* Writes the host's refusal into `why`, if there is one. */
static void ask_removal(const struct database *d, const Fly__V1__HostVolume *volume,
                        struct deletion *deletion, char why[static RPC_TEXT_SIZE])
{
    Fly__V1__ChangeVolumeRequest request = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name = volume->name;
    request.machine = volume->machine;
    request.subject = volume->subject;
    request.change = FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE;
    request.purge = deletion->purge;
    (void)deletion_confirm_volume(d->app.command, deletion, volume, &request);
    if (command_try(d->app.command, &rpc_edge_change_volume, &request.base, &reply, NULL) ==
        FLY_OK) {
        const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)reply.message;
        if (told->n_volumes > 0 && told->volumes[0]->failed[0] != '\0') {
            (void)fly_copy_string(why, RPC_TEXT_SIZE, told->volumes[0]->failed);
        }
    }
    rpc_reply_fini(&reply);
}

/* The cluster refuses until the replicas have ended, and the volume has left its standby. */
static int remove_volume(const struct database *d, const char *name, struct deletion *deletion)
{
    const int64_t until_ms = fly_clock_boot_ms() + REMOVE_MS;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;
    bool announced = deletion->purge;
    char why[RPC_TEXT_SIZE] = "it is still in use";

    deletion->yes = true;
    for (const Fly__V1__HostVolume *volume = find(list(d, &reply, &code), name); volume != NULL;
         volume = find(list(d, &reply, &code), name)) {
        if (fly_clock_boot_ms() >= until_ms) {
            code = deploy_refuse(d->app.command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY,
                                 "`flyrpc volume remove %s` fails (%s): repeat this command later",
                                 name, why);
            break;
        }
        if (!announced) {
            command_step(d->app.command, "remove_volume", name, "removing the volume %s", name);
            announced = true;
        }
        if (!volume->busy) {
            ask_removal(d, volume, deletion, why);
        }
        if (!session_pause(LOOK_MS)) {
            code = EXIT_INTERRUPTED;
            break;
        }
    }
    if (code == EXIT_DONE) {
        deletion_report_volume(d->app.command, deletion, name);
    }
    rpc_reply_fini(&reply);
    return code;
}

int upgrade_volumes_discard(const struct database *d, const struct upgrade_plan *plan, bool is_own)
{
    const int code = remove_volume(d, plan->new_volume, &(struct deletion){.purge = is_own});

    return code == EXIT_DONE
               ? remove_volume(d, plan->work_volume, &(struct deletion){.purge = true})
               : code;
}

uint64_t upgrade_volumes_leftover_bytes(const struct database *d, const struct upgrade_plan *plan)
{
    struct rpc_reply reply = {0};
    int ignored = EXIT_DONE;
    const Fly__V1__HostVolume *work = find(list(d, &reply, &ignored), plan->work_volume);
    const uint64_t bytes = work != NULL ? work->used_bytes : 0;

    rpc_reply_fini(&reply);
    return bytes;
}

/* The volume of the version before the live one; NULL: it is gone. */
static const char *find_old(const Fly__V1__VolumesReply *all, const char *live)
{
    const char *old = NULL;

    for (size_t i = 0; i < all->n_volumes; i++) {
        const char *name = all->volumes[i]->name;
        if (missing_volume_precedes(name, live) &&
            (old == NULL || missing_volume_precedes(old, name))) {
            old = name;
        }
    }
    return old;
}

int upgrade_volumes_retire(const struct database *d, const struct upgrade_plan *plan,
                           json_t *result)
{
    struct deletion deletion = {.purge = false};
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;
    const Fly__V1__VolumesReply *all = list(d, &reply, &code);

    if (all != NULL && find(all, plan->new_volume) == NULL) {
        code = deploy_refuse(
            d->app.command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
            "the host of %s does not answer: repeat this command later", d->app.name);
    } else if (find(all, plan->work_volume) != NULL) {
        const char *old = find_old(all, plan->new_volume);
        code = old != NULL ? remove_volume(d, old, &deletion) : EXIT_DONE;
        code = code == EXIT_DONE
                   ? remove_volume(d, plan->work_volume, &(struct deletion){.purge = true})
                   : code;
    } else if (all != NULL) {
        command_say(d->app.command, "%s already runs PostgreSQL %u", d->app.name, plan->major);
    }
    (void)deletion_shape(&deletion, result);
    rpc_reply_fini(&reply);
    return code;
}
