#include "client/command/rollback/rollback_data.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_databases.h"
#include "client/apps/database_secrets.h"
#include "client/apps/trash/calls.h"
#include "client/cli/confirm.h"
#include "client/cli/say.h"
#include "client/deploy/rollout/spec.h"
#include "client/lib/output/shape_summary.h"
#include "proto/base/time.h"
#include "proto/model/snapshot.h"

enum { LIST_SIZE = 320 };

struct selection {
    const Fly__V1__AppSnapshot **snapshots;
    size_t count;
};

/* Only the snapshot of a release that has failed has a cause. */
static bool has_failed(const Fly__V1__AppSnapshot *s)
{
    return s->cause[0] != '\0';
}

const char *rollback_data_default(const struct deploy_target *t, struct rollback_data *data)
{
    const Fly__V1__App *app = t->view.app;

    if (!data->wanted || t->live == NULL || app->n_snapshots == 0 ||
        !has_failed(app->snapshots[0]) || app->snapshots[0]->release != t->live->number ||
        (data->after_cancel && app->snapshots[0]->next != app->last_number)) {
        return NULL;
    }
    (void)snprintf(data->number, sizeof data->number, "%u", t->live->number);
    return data->number;
}

/* --- which snapshots --- */

static bool has_name(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool mounts(const struct deploy_process *p, const char *volume)
{
    for (size_t i = 0; i < p->program->workload.n_volumes; i++) {
        if (strcmp(p->program->workload.volumes[i]->name, volume) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_wanted(const struct deploy_target *t, const char *volume)
{
    for (size_t i = 0; i < t->process_count; i++) {
        if (mounts(&t->processes[i], volume)) {
            return true;
        }
    }
    return false;
}

/* Whether the live release has the volume on another host. */
static bool has_left(const struct deploy_target *t, const char *volume, uint32_t slice)
{
    for (size_t i = 0; i < t->live->n_processes; i++) {
        const Fly__V1__AppProcess *p = t->live->processes[i];
        if (p->slice != slice && has_name(p->volumes, p->n_volumes, volume)) {
            return true;
        }
    }
    return false;
}

/* Whether the snapshot has data that the wanted release's image has left. */
static bool fits(const struct deploy_target *t, const Fly__V1__AppSnapshot *s, uint32_t number)
{
    bool same_image = false;
    bool meant = false;

    for (size_t i = 0; i < t->process_count; i++) {
        const struct deploy_process *p = &t->processes[i];
        same_image =
            same_image || (strcmp(p->name, s->process) == 0 &&
                           (s->image[0] == '\0' ||
                            strcmp(s->image, deploy_spec_image(p->program->workload.image)) == 0));
        for (size_t k = 0; k < s->n_volumes && deploy_target_includes(t, p); k++) {
            meant = meant || mounts(p, s->volumes[k]);
        }
    }
    for (size_t i = 0; i < s->n_volumes; i++) {
        meant = meant && is_wanted(t, s->volumes[i]);
    }
    return meant && (has_failed(s) ? s->release == number : s->release >= number && same_image);
}

static bool covers(const struct selection *choice, const char *volume)
{
    for (size_t i = 0; i < choice->count; i++) {
        if (has_name(choice->snapshots[i]->volumes, choice->snapshots[i]->n_volumes, volume)) {
            return true;
        }
    }
    return false;
}

/* Each volume gets its newest snapshot that fits, on any host, and never an older one in its place.
 */
static struct selection find_snapshots(const struct deploy_target *t, uint32_t number)
{
    const Fly__V1__App *app = t->view.app;
    struct selection choice = {.snapshots = (const Fly__V1__AppSnapshot **)deploy_allocate(
                                   (app->n_snapshots + 1) * sizeof(void *))};

    for (size_t i = 0; t->live != NULL && i < app->n_snapshots; i++) {
        const Fly__V1__AppSnapshot *s = app->snapshots[i];
        bool wanted = fits(t, s, number);
        for (size_t k = 0; k < s->n_volumes; k++) {
            wanted = wanted && !covers(&choice, s->volumes[k]);
        }
        if (wanted) {
            choice.snapshots[choice.count++] = s;
        }
    }
    return choice;
}

/* `told` may be NULL. */
static const Fly__V1__TrashEntry *find_entry(const Fly__V1__TrashReply *told, const char *id)
{
    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        if (strcmp(told->entries[i]->id, id) == 0 && told->entries[i]->evicted_ms == 0) {
            return told->entries[i];
        }
    }
    return NULL;
}

/* A volume whose snapshot is known to have left the trash; NULL: there is none. `seen` is set if
 * the trash has shown all of them. */
static const char *find_deleted(struct deploy_target *t, const struct selection *choice, bool *seen)
{
    struct rpc_reply reply = {0};
    const Fly__V1__TrashReply *told = trash_look(t->command, t->owner, &reply, NULL);
    const char *missing = NULL;
    char id[SNAPSHOT_ENTRY_SIZE];

    for (size_t i = 0; told != NULL && i < choice->count; i++) {
        const Fly__V1__AppSnapshot *s = choice->snapshots[i];
        for (size_t k = 0; k < s->n_volumes; k++) {
            snapshot_entry(s->id, k, id);
            missing = find_entry(told, id) != NULL ? missing : s->volumes[k];
        }
    }
    *seen = told != NULL && missing == NULL;
    missing = told != NULL && told->n_unreachable == 0 ? missing : NULL;
    rpc_reply_fini(&reply);
    return missing;
}

/* --- what the user is told --- */

/* Says where each snapshot is that a move or a failover has left behind. Returns one of their
 * volumes; NULL: there is none. */
static const char *say_stranded(struct deploy_target *t, const struct selection *choice)
{
    struct rpc_reply reply = {0};
    const Fly__V1__TrashReply *told = NULL;
    const char *volume = NULL;
    char id[SNAPSHOT_ENTRY_SIZE];

    for (size_t i = 0; i < choice->count; i++) {
        const Fly__V1__AppSnapshot *s = choice->snapshots[i];
        for (size_t k = 0; k < s->n_volumes; k++) {
            if (!has_left(t, s->volumes[k], s->slice)) {
                continue;
            }
            told = volume == NULL ? trash_look(t->command, t->owner, &reply, NULL) : told;
            volume = s->volumes[k];
            snapshot_entry(s->id, k, id);
            const Fly__V1__TrashEntry *entry = find_entry(told, id);
            if (entry != NULL) {
                command_say(t->command,
                            "the snapshot of volume %s stayed on %s: `flyrpc volume move %s %s` "
                            "lets a rollback restore it, and `flyrpc trash restore %s --name NEW` "
                            "makes it a new volume",
                            volume, entry->machine, volume, entry->machine, id);
            } else {
                command_say(t->command,
                            "the snapshot of volume %s stayed on its former host: try again when "
                            "`flyrpc trash list` shows the entry %s",
                            volume, id);
            }
        }
    }
    rpc_reply_fini(&reply);
    return volume;
}

/* "volume data (TIME), volume wal (TIME)". */
static void list_volumes(const struct selection *choice, char out[static LIST_SIZE])
{
    char time[FLY_TIME_TEXT_SIZE];

    out[0] = '\0';
    for (size_t i = 0; i < choice->count; i++) {
        const Fly__V1__AppSnapshot *s = choice->snapshots[i];
        fly_time_format(s->time_ms, time);
        for (size_t k = 0; k < s->n_volumes; k++) {
            const size_t size = strlen(out);
            (void)snprintf(out + size, LIST_SIZE - size, "%svolume %s as of %s",
                           size > 0 ? ", " : "", s->volumes[k], time);
        }
    }
}

/* Names what a user could overlook: data that stays newer, and data of other services. */
static void say_other_volumes(const struct deploy_target *t, const struct selection *choice)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const struct deploy_process *p = &t->processes[i];
        const Fly__V1__Workload *w = &p->program->workload;
        const Fly__V1__AppProcess *live = deploy_target_live(t, p->name);
        const bool changes = live != NULL && strcmp(live->image, deploy_spec_image(w->image)) != 0;
        for (size_t k = 0; k < w->n_volumes; k++) {
            const char *volume = w->volumes[k]->name;
            if (w->volumes[k]->read_only || live == NULL) {
                continue;
            }
            if (changes && !covers(choice, volume)) {
                command_say(t->command, "warning: volume %s has no snapshot, and keeps its data",
                            volume);
            } else if (!changes && covers(choice, volume) && t->process_count > 1) {
                command_say(t->command, "%s writes to volume %s, whose data is replaced", p->name,
                            volume);
            }
        }
    }
}

static void summarise(const struct deploy_target *t, const struct selection *choice)
{
    for (size_t i = 0; i < choice->count; i++) {
        for (size_t k = 0; k < choice->snapshots[i]->n_volumes; k++) {
            const struct summary_entry entry = {.action = SUMMARY_REMOVED,
                                                .kind = "volume",
                                                .service = "",
                                                .name = choice->snapshots[i]->volumes[k]};
            (void)shape_summary_add(
                t->ignored, entry,
                "volume '%s' gets the data of its snapshot, and the trash keeps the newer data",
                entry.name);
        }
    }
}

static int take(struct deploy_target *t, const struct rollback_data *data,
                const struct selection *choice, const char *list)
{
    say_other_volumes(t, choice);
    app_databases_say_outside_snapshot(t->command, t->view.status);
    database_secrets_warn_of_snapshot(t->command, t->view.app, choice->snapshots[0]->time_ms);
    if (data->yes || !command_asks(t->command)) {
        command_step(t->command, "restore_snapshots", NULL, "restoring %s", list);
    } else if (!command_confirm(t->command,
                                "Restore %s? The trash keeps the newer data for up to 7 days.",
                                list)) {
        return EXIT_ERROR;
    }
    summarise(t, choice);
    t->restores = deploy_allocate(choice->count * sizeof t->restores[0]);
    for (t->restore_count = 0; t->restore_count < choice->count; t->restore_count++) {
        t->restores[t->restore_count] = choice->snapshots[t->restore_count]->id;
    }
    const size_t size = strlen(t->what);
    (void)snprintf(t->what + size, sizeof t->what - size, " with data");
    t->record_changes = true;
    return EXIT_DONE;
}

int rollback_data_choose(struct deploy_target *t, const struct rollback_data *data, uint32_t number)
{
    const struct selection choice = find_snapshots(t, number);
    bool seen = false;
    const char *deleted = choice.count > 0 ? find_deleted(t, &choice, &seen) : NULL;
    const char *stranded =
        deleted == NULL && (data->wanted || seen) ? say_stranded(t, &choice) : NULL;
    char list[LIST_SIZE];

    list_volumes(&choice, list);
    if (!data->wanted) {
        if (seen && stranded == NULL) {
            command_say(t->command,
                        "the data stays as it is; `flyrpc rollback %s%s%s %u --with-data` also "
                        "restores %s",
                        t->name, t->service != NULL ? "/" : "",
                        t->service != NULL ? t->service : "", number, list);
        }
        return EXIT_DONE;
    }
    if (deleted != NULL) {
        return deploy_refuse(t->command, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NONE,
                             "the snapshot of volume %s is no longer in the trash, so nothing was "
                             "changed",
                             deleted);
    }
    if (stranded != NULL) {
        return deploy_refuse(t->command, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                             "volume %s is no longer on the host of its snapshot, so nothing was "
                             "changed",
                             stranded);
    }
    if (choice.count == 0) {
        return deploy_refuse(t->command, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NONE,
                             "no automatic snapshot has the data of release %u, so nothing was "
                             "changed: roll back without --with-data, or restore a backup",
                             number);
    }
    return take(t, data, &choice, list);
}
