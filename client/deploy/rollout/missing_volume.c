#include "client/deploy/rollout/missing_volume.h"

#include <stdlib.h>
#include <string.h>

#include "client/apps/trash/deletion.h"
#include "client/lib/app_output/old_copy.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/backups.rpc.h"
#include "fly/v1/standby.rpc.h"
#include "proto/model/compat/sentences.h"

#define INVALID FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_INVALID_SPEC

/* The live process that has mounted the volume; NULL: none. */
static const Fly__V1__AppProcess *find_user(const struct deploy_target *t, const char *volume)
{
    for (size_t i = 0; t->live != NULL && i < t->live->n_processes; i++) {
        const Fly__V1__AppProcess *live = t->live->processes[i];
        for (size_t k = 0; live->slice != 0 && k < live->n_volumes; k++) {
            if (strcmp(live->volumes[k], volume) == 0) {
                return live;
            }
        }
    }
    return NULL;
}

bool missing_volume_host_is_forgotten(struct command *command, uint32_t slice, bool otherwise)
{
    const Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    bool forgotten = otherwise;

    if (command_try(command, &rpc_admin_slices, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__SlicesReply *list = (const Fly__V1__SlicesReply *)reply.message;
        forgotten = false;
        for (size_t i = 0; i < list->n_slices && !forgotten; i++) {
            forgotten =
                strtoul(list->slices[i]->slice, NULL, 16) == slice &&
                (list->slices[i]->retired || strcmp(list->slices[i]->state, "forgotten") == 0);
        }
    }
    rpc_reply_fini(&reply);
    return forgotten;
}

/* A key holder that does not answer may have backups. */
static bool may_have_backups(struct command *command)
{
    const Fly__V1__BackupStatusRequest request = FLY__V1__BACKUP_STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const bool may =
        command_try(command, &rpc_backups_status, &request.base, &reply, NULL) != FLY_OK ||
        ((const Fly__V1__BackupStatus *)reply.message)->enabled;

    rpc_reply_fini(&reply);
    return may;
}

static bool is_promotable(const Fly__V1__VolumeGroup *g, const Fly__V1__VolumeCopy *copy)
{
    return !copy->old && g->standby_machine[0] != '\0';
}

/* No advice imports an empty volume of this name, because the group would keep its lost primary. */
static int refuse_for_copy(const struct deploy_target *t, const Fly__V1__VolumeGroup *g,
                           const Fly__V1__VolumeCopy *copy, const char *volume)
{
    const bool is_owner = strcmp(deploy_claims(t->command).subject, t->owner) == 0;
    char whose[2 * FLY_NAME_SIZE];
    char backup[RPC_TEXT_SIZE] = "";

    (void)snprintf(whose, sizeof whose, "%s%.63s", is_owner ? "" : " --subject ",
                   is_owner ? "" : t->owner);
    if (is_promotable(g, copy)) {
        return deploy_refuse(t->command, INVALID,
                             "volume '%s' would start empty, although %s has its standby: run "
                             "`flyrpc volume promote %s --to %s%s`; to start empty, mount a volume "
                             "with another name",
                             volume, copy->machine, volume, copy->machine, whose);
    }
    if (may_have_backups(t->command)) {
        (void)snprintf(backup, sizeof backup,
                       "; if your backup is newer, run `flyrpc backup restore --app %.63s "
                       "--skip-existing` instead",
                       t->name);
    }
    return deploy_refuse(t->command, INVALID,
                         "volume '%s' would start empty, although %s has an earlier copy of it: "
                         "move that copy to the trash with `flyrpc volume remove %s --old%s`; to "
                         "use its data, then run `flyrpc trash restore ID --name %s`%s; then "
                         "deploy again%s",
                         volume, copy->machine, volume, whose, volume,
                         g->n_volumes > 1 ? ", and likewise for the copy's other volumes" : "",
                         backup);
}

/* An app that mounts the volume anew, or a new app, expects none of the lost data. */
static bool expects_data(const struct deploy_target *t, const struct deploy_process *p,
                         bool was_mounted)
{
    return was_mounted || p->destroyed != NULL || t->purpose == APP_PURPOSE(ROLLBACK);
}

/* Refuses if another host still has a copy of a volume that was lost with its host. Only a volume
 * that the app has mounted is worth a refusal for a doubt. */
static int check_copies(const struct deploy_target *t, const struct deploy_process *p,
                        const char *volume, bool was_mounted)
{
    Fly__V1__ListStandbysRequest request = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.owner = (char *)(uintptr_t)t->owner;
    request.volume = (char *)(uintptr_t)volume;
    const enum fly_status status =
        command_try(t->command, &rpc_standby_list, &request.base, &reply, NULL);
    const Fly__V1__ListStandbysReply *list =
        status == FLY_OK ? (const Fly__V1__ListStandbysReply *)reply.message : NULL;
    for (size_t i = 0; list != NULL && i < list->n_groups && code == EXIT_DONE; i++) {
        const Fly__V1__VolumeGroup *g = list->groups[i];
        const Fly__V1__VolumeCopy *copy = g->reachable ? NULL : old_copy_last_resort(g);
        if (copy == NULL || !missing_volume_host_is_forgotten(t->command, g->slice, true)) {
            continue;
        }
        if (is_promotable(g, copy) || expects_data(t, p, was_mounted)) {
            code = refuse_for_copy(t, g, copy, volume);
        } else {
            command_say(
                t->command,
                "warning: the new volume '%s' lacks the data of a lost volume of that name, "
                "of which %s keeps a copy: see `flyrpc volume list`",
                volume, copy->machine);
        }
    }
    if (code == EXIT_DONE && was_mounted && (list == NULL || list->n_unreachable > 0)) {
        code = deploy_refuse(t->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                             "no running host has volume '%s', and %s did not say whether a copy "
                             "is left: try again",
                             volume, list != NULL ? list->unreachable[0] : "the cluster");
    }
    rpc_reply_fini(&reply);
    return code;
}

size_t missing_volume_stem(const char *name)
{
    const char *hyphen = strrchr(name, '-');
    const size_t infix = strlen(UPGRADED_VOLUME_INFIX);

    if (hyphen != NULL && strncmp(hyphen, UPGRADED_VOLUME_INFIX, infix) == 0 &&
        hyphen[infix] != '\0' && hyphen[infix + strspn(hyphen + infix, "0123456789")] == '\0') {
        return (size_t)(hyphen - name);
    }
    return strlen(name);
}

static unsigned long version_of(const char *name)
{
    const char *rest = name + missing_volume_stem(name);

    return rest[0] != '\0' ? strtoul(rest + strlen(UPGRADED_VOLUME_INFIX), NULL, 10) : 0;
}

bool missing_volume_precedes(const char *a, const char *b)
{
    const size_t stem = missing_volume_stem(a);

    return missing_volume_stem(b) == stem && strncmp(a, b, stem) == 0 &&
           version_of(a) < version_of(b);
}

/* The live volume to which a major upgrade has moved the data of `wanted`; NULL: there is none. */
static const char *find_upgraded(const struct deploy_target *t, const struct deploy_process *p,
                                 const char *wanted)
{
    const Fly__V1__AppProcess *live =
        strcmp(p->name, "postgres") == 0 ? deploy_target_live(t, p->name) : NULL;

    for (size_t i = 0; live != NULL && i < live->n_volumes; i++) {
        if (missing_volume_precedes(wanted, live->volumes[i])) {
            return live->volumes[i];
        }
    }
    return NULL;
}

static bool mounts(const struct deploy_process *p, const char *volume, bool also_read_only)
{
    for (size_t i = 0; i < p->program->workload.n_volumes; i++) {
        const Fly__V1__Volume *v = p->program->workload.volumes[i];
        if (strcmp(v->name, volume) == 0 && (also_read_only || !v->read_only)) {
            return true;
        }
    }
    return false;
}

void missing_volume_warn_of_upgrade(const struct deploy_target *t, const struct deploy_process *p,
                                    const Fly__V1__Volume *wanted)
{
    const Fly__V1__AppProcess *live = strcmp(p->name, "postgres") == 0 && !wanted->read_only
                                          ? deploy_target_live(t, p->name)
                                          : NULL;
    /* An upgrade mounts the old volume to copy its rows, but a rollback to that release does not
     * copy again. */
    const bool may_copy = t->purpose != APP_PURPOSE(ROLLBACK);

    for (size_t i = 0; live != NULL && i < live->n_volumes; i++) {
        const char *left = live->volumes[i];
        const bool goes_back = missing_volume_precedes(wanted->name, left);
        if ((goes_back || missing_volume_precedes(left, wanted->name)) &&
            !mounts(p, left, may_copy) &&
            !deploy_has_name(live->read_only_volumes, live->n_read_only_volumes, left)) {
            command_say(
                t->command,
                "warning: %s returns to its data from before the major upgrade%s, in volume '%s': "
                "all later rows stay behind in '%s', and `flyrpc rollback %s %u` returns to them",
                t->name, goes_back ? "" : " was undone", wanted->name, left, t->name,
                t->live->number);
        }
    }
}

/* An app that starts without its data often lets any visitor create the first account. */
static void warn_of_program_volume(const struct deploy_target *t, const struct deploy_process *p,
                                   const Fly__V1__Volume *wanted)
{
    const Fly__V1__Workload *before = &t->previous->workload;

    if (before->service != NULL || p->program->workload.service == NULL) {
        return;
    }
    for (size_t i = 0; i < before->n_volumes; i++) {
        const Fly__V1__Volume *old = before->volumes[i];
        if (strcmp(old->path, wanted->path) == 0) {
            command_say(
                t->command,
                "warning: %s starts without the app's data in %s, and may offer its setup "
                "to any visitor; if it needs that data, mount `kept:%s` instead, add `kept: "
                "{name: %s}` under the Compose file's top-level volumes, and deploy again",
                p->name, old->path, old->path, old->name);
        }
    }
}

int missing_volume_check(const struct deploy_target *t, const struct deploy_process *p,
                         const Fly__V1__Volume *wanted, bool is_new)
{
    const Fly__V1__AppProcess *user = find_user(t, wanted->name);
    const char *upgraded = find_upgraded(t, p, wanted->name);
    const int code = check_copies(t, p, wanted->name, user != NULL);

    if (code != EXIT_DONE) {
        return code;
    }
    if (user != NULL) {
        return EXIT_DONE; /* node/platform/apps/records/new_volumes.h decides */
    }
    if (upgraded != NULL) {
        return deploy_refuse(
            t->command, INVALID,
            "%s would start empty, because a major upgrade has moved its data "
            "to volume '%s': to return to the old data, first run `flyrpc trash "
            "restore %s`; otherwise deploy the file of `flyrpc databases add postgres "
            "--print-compose --name %s`",
            t->name, upgraded, wanted->name, t->name);
    }
    /* A collaborator sees only the live volumes, and the cluster refuses any other. */
    if (is_new && t->current != NULL && !deploy_target_is_shared(t)) {
        command_say(t->command, "volume '%s' does not exist yet, and %s", wanted->name,
                    wanted->concurrent || wanted->fill ? "is created" : "starts empty");
        deletion_recall_volume(t->command, t->owner, wanted->name);
        warn_of_program_volume(t, p, wanted);
    }
    return EXIT_DONE;
}
