/* restore_apps - restores an app: its volumes, then its releases and its record. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/apps/app_calls.h"
#include "client/apps/trash/written.h"
#include "client/backup/restore.h"
#include "client/cli/say.h"
#include "client/lib/advice.h"
#include "client/lib/output/shape_summary.h"
#include "fly/v1/apps.rpc.h"
#include "proto/model/region_list.h"

enum { HOSTS_WANTED = 2 };

struct app_restore {
    struct restoring *r;
    const Fly__V1__SavedApp *saved;
    Fly__V1__App *app;                   /* the backup's record, adapted to this cluster */
    struct restore_hold *hold;           /* NULL: none of its volumes is written */
    const char *lost;                    /* a volume that neither the backup nor the cluster has */
    const Fly__V1__ChangeAppReply *plan; /* of the dry run */
    bool existed;
    bool is_pending;      /* the app had no release */
    bool awaits_password; /* it returns stopped, and starts once its domains close it */
    Fly__V1__Workload **workloads;
    size_t n_workloads;
    Fly__V1__ChangeAppRequest request;
    Fly__V1__AppRollout rollout;
};

static bool has_host_in(const struct restoring *r, const char *regions)
{
    char word[REGION_WORD_SIZE];

    for (const char *at = regions; word_list_next(&at, word);) {
        for (size_t i = 0; i < r->hosts->n_machines; i++) {
            if (region_is_any(word) || strcasecmp(word, r->hosts->machines[i]->region) == 0) {
                return true;
            }
        }
    }
    return regions[0] == '\0';
}

static bool lacks_machine(const struct restoring *r, const char *name)
{
    for (size_t i = 0; i < r->hosts->n_machines; i++) {
        if (strcmp(r->hosts->machines[i]->name, name) == 0) {
            return false;
        }
    }
    return name[0] != '\0';
}

/* The kept option stays, so the next deploy makes the user decide. */
static void drop_missing_machines(const struct app_restore *a)
{
    struct backup_job *job = a->r->job;

    for (size_t i = 0; i < a->app->current->n_processes; i++) {
        Fly__V1__AppProcess *p = a->app->current->processes[i];
        if (lacks_machine(a->r, p->machine)) {
            restore_note(a->r,
                         backup_text(job,
                                     "no host is named %s, so %s/%s may now run on any machine: "
                                     "choose one with 'flyrpc apps set %s --machine NAME'",
                                     p->machine, a->app->name, p->name, a->app->name));
            p->machine = backup_text(job, "%s", "");
        }
    }
    for (size_t i = 0; i < a->n_workloads; i++) {
        if (lacks_machine(a->r, a->workloads[i]->machine)) {
            a->workloads[i]->machine = backup_text(job, "%s", "");
        }
    }
}

/* In a cluster that has used the release's number, or has destroyed the app since, the current
 * release becomes a new one. Otherwise the earlier releases return too. */
static bool adapt_releases(struct app_restore *a, const Fly__V1__App *live)
{
    struct backup_job *job = a->r->job;
    Fly__V1__AppRelease *release = a->app->current;
    const bool is_new = live->last_number == 0 && live->destroyed_ms == 0;
    const uint32_t number =
        release->number > live->last_number ? release->number : live->last_number + 1;
    const int64_t now_ms = session_wall_ms(&job->command->session);
    const bool moves = !has_host_in(a->r, release->region);

    if (moves) {
        command_say(job->command, "no host is in region %s, so app %s may now run in any region",
                    release->region, a->app->name);
        release->region = backup_text(job, "any");
    }
    for (size_t i = 0; i < a->saved->n_workloads; i++) {
        Fly__V1__Workload *w =
            backup_unpack(job, &fly__v1__workload__descriptor, a->saved->workloads[i].data,
                          a->saved->workloads[i].len);
        if (w == NULL || w->release == NULL) {
            return backup_fail(job, FLY_DATA_LOSS,
                               "a release in the backup is damaged: choose another with %s",
                               ADVISE_ACTION(ADVICE_CHOOSE_BACKUP));
        }
        if (!is_new && w->release->number != release->number) {
            continue;
        }
        if (!is_new) {
            w->release->number = number;
            w->release->time_ms = now_ms > live->destroyed_ms ? now_ms : live->destroyed_ms + 1;
        }
        w->release->region = moves ? release->region : w->release->region;
        BACKUP_APPEND(job, a, workloads, w);
    }
    release->number = number;
    for (size_t i = 0; i < release->n_processes; i++) {
        release->processes[i]->release = number;
    }
    drop_missing_machines(a);
    return true;
}

/* Whether another app of the backup has the volume too, and is in the cluster by now. */
static bool is_shared(const struct app_restore *a, const char *volume)
{
    const struct restoring *r = a->r;
    bool earlier = true;

    for (size_t i = 0; i < r->manifest->n_apps; i++) {
        const Fly__V1__App *other = r->manifest->apps[i]->record;
        earlier = earlier && other != a->app;
        if (other != a->app && backup_app_mounts(other, a->app->owner, volume) &&
            !backup_names_include(other->current->external_volumes,
                                  other->current->n_external_volumes, volume) &&
            (restore_find_app(r, other->owner, other->name) != NULL ||
             (earlier && restore_find_planned(r, other) != NULL))) {
            return true;
        }
    }
    return false;
}

/* Before 0.14.0, apps shared volumes without the mark that the cluster now demands. */
static void mark_shared_volumes(const struct app_restore *a)
{
    Fly__V1__AppRelease *release = a->app->current;
    Fly__V1__AppRelease marked = {.n_external_volumes = 0};

    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            char *name = p->volumes[k];
            if ((backup_names_include(release->external_volumes, release->n_external_volumes,
                                      name) ||
                 is_shared(a, name)) &&
                !backup_names_include(marked.external_volumes, marked.n_external_volumes, name)) {
                BACKUP_APPEND(a->r->job, &marked, external_volumes, name);
            }
        }
    }
    release->external_volumes = marked.external_volumes;
    release->n_external_volumes = marked.n_external_volumes;
}

/* A process goes where one of its volumes already is; 0: the cluster chooses. */
static void follow_volumes(const struct app_restore *a)
{
    for (size_t i = 0; i < a->app->current->n_processes; i++) {
        Fly__V1__AppProcess *p = a->app->current->processes[i];
        p->slice = 0;
        for (size_t k = 0; k < p->n_volumes && p->slice == 0; k++) {
            const Fly__V1__HostVolume *v = restore_find_volume(a->r, a->app->owner, p->volumes[k]);
            p->slice = v != NULL ? v->slice : 0;
        }
    }
}

static const Fly__V1__ChangeAppReply *submit(struct app_restore *a, bool dry_run)
{
    const Fly__V1__App *live = restore_read_record(a->r, a->app);

    if (live == NULL) {
        return NULL;
    }
    Fly__V1__App settings = restore_settings(a->r, a->app, live);
    settings.stopped = settings.stopped || a->lost != NULL || a->awaits_password;
    a->rollout.release = a->app->current;
    a->rollout.what = backup_text(a->r->job, "restored from backup %s", a->r->backup->id);
    a->rollout.summary = restore_summary_of(a->r, a->saved);
    a->request.name = a->app->name;
    a->request.owner = a->app->owner;
    a->request.change = FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY;
    a->request.id = fly_rng_next(&a->r->job->command->session.rng) | 1;
    a->request.revision = live->revision;
    a->request.dry_run = dry_run;
    a->request.rollout = &a->rollout;
    Fly__V1__ChangeAppRequest request = a->request;
    request.restore = &settings;
    request.restoring = a->hold != NULL ? &a->hold->progress : NULL;
    Fly__V1__AppPreset preset = FLY__V1__APP_PRESET__INIT;
    if (a->is_pending) {
        const Fly__V1__AppProcess *values = a->app->current->processes[0];
        preset.number = values->release;
        preset.digest = values->digest;
        preset.links = values->links;
        preset.n_links = values->n_links;
        request.change = FLY__V1__APP_CHANGE__APP_CHANGE_CREATE;
        request.rollout = NULL;
        request.first_limits = a->app->first_limits;
        request.preset = a->n_workloads > 0 ? &preset : NULL;
    }
    return backup_call(a->r->job, &rpc_apps_change, &request.base);
}

/* Stores the releases on the hosts of the volumes, and on two hosts in all. */
static bool stage(struct app_restore *a, const Fly__V1__ChangeAppReply *plan)
{
    struct backup_job *job = a->r->job;

    (void)backup_fail(job, FLY_UNAVAILABLE, "no host is available: start or join one");
    for (size_t i = 0; i < plan->n_hosts && !session_interrupted(); i++) {
        const Fly__V1__AppHost *host = plan->hosts[i];
        if (!host->required && a->request.n_staged >= HOSTS_WANTED) {
            break;
        }
        if (restore_releases(a->r, a->saved, a->workloads, a->n_workloads, host->slice)) {
            BACKUP_APPEND(job, &a->request, staged, host->slice);
        } else if (host->required) {
            return false;
        }
    }
    return a->request.n_staged > 0;
}

/* The host that the plan gives the volume's process, or else the first of the plan. */
static uint32_t planned_slice(const Fly__V1__ChangeAppReply *plan, const Fly__V1__SavedVolume *v)
{
    Fly__V1__App planned = *plan->app;

    planned.current = planned.rollout != NULL ? planned.rollout->release : NULL;
    const Fly__V1__AppProcess *p = backup_volume_user(&planned, v->owner, v->name);
    return p != NULL && p->slice != 0 ? p->slice : plan->n_hosts > 0 ? plan->hosts[0]->slice : 0;
}

static bool restore_volumes(struct app_restore *a, const Fly__V1__ChangeAppReply *plan)
{
    struct restoring *r = a->r;

    for (size_t i = 0; i < r->plan.n_volumes; i++) {
        const Fly__V1__SavedVolume *v = r->plan.volumes[i];
        if (a->hold != NULL && restore_hold_awaits(a->hold, v) &&
            (r->volume_tried[i] || session_interrupted() ||
             !restore_volume(r, i, planned_slice(plan, v)))) {
            return backup_fail(r->job, FLY_UNAVAILABLE, "its volume %s was not restored", v->name);
        }
    }
    follow_volumes(a);
    return true;
}

/* A host would create an empty volume in place of one that the backup could not copy. */
static const char *lost_volume(const struct app_restore *a)
{
    for (size_t i = 0; i < a->r->manifest->n_volumes; i++) {
        const Fly__V1__SavedVolume *v = a->r->manifest->volumes[i];
        if (backup_volume_user(a->app, v->owner, v->name) != NULL &&
            restore_find_volume(a->r, v->owner, v->name) == NULL) {
            return v->name;
        }
    }
    for (size_t i = 0; i < a->r->volumes->n_missing; i++) { /* or that the backup does not know */
        const Fly__V1__MissingVolume *v = a->r->volumes->missing[i];
        if (backup_volume_user(a->app, v->subject, v->name) != NULL &&
            restore_find_volume(a->r, v->subject, v->name) == NULL) {
            return v->name;
        }
    }
    return NULL;
}

/* A host of the app's replicas that does not answer, and has not been given up; NULL: none. */
static const char *find_silent_host(const struct restoring *r, const Fly__V1__AppStatus *status,
                                    const Fly__V1__TrashReply *told)
{
    for (size_t i = 0; i < status->n_unreachable; i++) {
        if (backup_names_include(r->volumes->unreachable, r->volumes->n_unreachable,
                                 status->unreachable[i])) {
            return status->unreachable[i];
        }
    }
    return written_text_silent_host(told, status);
}

static bool check_trash(const struct restoring *r, const Fly__V1__AppStatus *status,
                        const Fly__V1__TrashReply *told)
{
    const char *silent = find_silent_host(r, status, told);

    if (silent != NULL || (told == NULL && status->n_replicas > 0)) {
        return backup_fail(r->job, FLY_UNAVAILABLE,
                           "%s%s does not answer, so its trash may lose the files that the app has "
                           "written outside its volumes: try again when it is back, or add --purge",
                           silent != NULL ? "host " : "a host", silent != NULL ? silent : "");
    }
    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        if (told->entries[i]->trash_is_full) {
            return backup_fail(r->job, FLY_FAILED_PRECONDITION,
                               "host %s cannot keep the files that the app has written outside its "
                               "volumes in its trash: free disk space there, or add --purge",
                               told->entries[i]->machine);
        }
    }
    return true;
}

/* The new replicas replace the files that the present ones have written outside their volumes. */
static bool trash_keeps_written_files(const struct app_restore *a)
{
    struct backup_job *job = a->r->job;
    struct rpc_reply written = {0};
    struct failure failure = {0};
    struct app_view view = {0};
    const enum fly_status status =
        app_try_get(job->command, a->app->owner, a->app->name, &view, &failure);
    bool keeps = false;

    if (status == FLY_OK) {
        written_find(job->command, view.status, &written);
        keeps = check_trash(a->r, view.status, (const Fly__V1__TrashReply *)written.message);
    } else {
        keeps = backup_fail(job, status, "cannot read the app that it would replace: %s",
                            failure.message);
    }
    rpc_reply_fini(&written);
    failure_fini(&failure);
    app_view_fini(&view);
    return keeps;
}

/* Checks the release with a dry run, and writes the volumes. */
static bool prepare(struct app_restore *a)
{
    struct backup_job *job = a->r->job;
    const Fly__V1__App *live = restore_read_record(a->r, a->app);

    if (a->hold != NULL && a->hold->failed) {
        return backup_fail(job, FLY_UNAVAILABLE, "one of its volumes was not restored");
    }
    if (live == NULL || !restore_check_sharing(a->r, a->app) || !adapt_releases(a, live)) {
        return false;
    }
    if (live->current != NULL) {
        restore_keep_hidden(a->r, live, a->workloads, a->n_workloads);
    }
    mark_shared_volumes(a);
    follow_volumes(a);
    const Fly__V1__ChangeAppReply *plan = submit(a, true);
    if (plan == NULL && job->error.status == FLY_ALREADY_EXISTS) { /* its name, or a port */
        const char *cause = job->error.text; /* without its hint, which is for a deploy */
        return backup_fail(job, FLY_ALREADY_EXISTS,
                           "%.*s: free it, or restore a copy with %s, which publishes no port",
                           (int)strcspn(cause, ";"), cause, ADVISE_ACTION(ADVICE_COPY_EACH_APP));
    }
    a->plan = plan;
    a->existed = live->current != NULL;
    return plan != NULL && (!a->existed || job->request->purge || trash_keeps_written_files(a)) &&
           restore_volumes(a, plan);
}

static void warn_of_written_files(const struct app_restore *a, const struct rpc_reply *found,
                                  const Fly__V1__AppStatus *before, const Fly__V1__App *after)
{
    json_t *summary = shape_summary_empty();
    const json_t *entries = json_object_get(summary, SUMMARY_KEY);
    const struct written_change change = {.status = before,
                                          .next = after->rollout != NULL ? after->rollout->release
                                                                         : after->current,
                                          .summary = summary};

    written_warn(a->r->job->command, found, &change);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        (void)json_object_set_new(json_array_get(entries, i), "app", json_string(a->app->name));
    }
    shape_summary_extend(a->r->job->result, summary);
    json_decref(summary);
}

static bool replace_release(struct app_restore *a)
{
    struct command *command = a->r->job->command;
    struct rpc_reply written = {0};
    struct failure failure = {0};
    struct app_view before = {0};

    if (a->existed &&
        app_try_get(command, a->app->owner, a->app->name, &before, &failure) == FLY_OK) {
        written_find(command, before.status, &written);
    }
    const Fly__V1__ChangeAppReply *accepted = submit(a, false);
    if (accepted != NULL && accepted->app != NULL && before.status != NULL) {
        warn_of_written_files(a, &written, before.status, accepted->app);
    }
    rpc_reply_fini(&written);
    failure_fini(&failure);
    app_view_fini(&before);
    return accepted != NULL;
}

static bool start_with_password(const struct app_restore *a)
{
    struct backup_job *job = a->r->job;
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    const Fly__V1__AppRelease *release = a->app->current;

    if (!restore_passwords(a->r, a->app)) {
        return backup_fail(job, FLY_FAILED_PRECONDITION,
                           "it stays stopped, because its domain with a password has not returned: "
                           "add one with `flyrpc domains add`, and run `flyrpc start %s`",
                           a->app->name);
    }
    request.name = a->app->name;
    request.owner = a->app->owner;
    request.any_revision = true;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_START;
    request.id = fly_rng_next(&job->command->session.rng) | 1;
    if (backup_call(job, &rpc_apps_change, &request.base) == NULL) {
        return false;
    }
    /* A start also starts the services that a user had stopped. */
    for (size_t i = 0; i < release->n_processes; i++) {
        if (release->processes[i]->stopped) {
            BACKUP_APPEND(job, &request, services, release->processes[i]->name);
        }
    }
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_STOP;
    request.id = fly_rng_next(&job->command->session.rng) | 1;
    return request.n_services == 0 || backup_call(job, &rpc_apps_change, &request.base) != NULL;
}

static bool restore_record(struct app_restore *a)
{
    struct backup_job *job = a->r->job;

    a->lost = lost_volume(a);
    a->awaits_password = !a->existed && !a->is_pending && !a->app->stopped && a->lost == NULL &&
                         restore_has_password(a->r, a->app);
    const bool is_empty = a->is_pending && a->n_workloads == 0;
    if ((!is_empty && !stage(a, a->plan)) || !replace_release(a)) {
        return false;
    }
    if (a->hold != NULL) {
        a->hold->ended = true;
    }
    restore_done(a->r, "app", a->app->name, a->app->owner);
    for (size_t i = 0; !a->existed && a->app->protection == NULL && i < a->app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = a->app->standbys[i];
        if (entry->standby != 0 && entry->n_volumes > 0 && entry->leader[0] == '\0') {
            command_say(job->command, "to have a standby again, run `flyrpc volume standby %s`",
                        entry->volumes[0]);
        }
    }
    if (a->awaits_password) {
        return start_with_password(a);
    }
    return a->lost == NULL ||
           backup_fail(
               job, FLY_DATA_LOSS,
               "it stays stopped, because the backup has no copy of its volume %s: restore another "
               "backup with %s and %s, or run `flyrpc start %s` to begin with an empty volume",
               a->lost, ADVISE_ACTION(ADVICE_CHOOSE_BACKUP), ADVISE_ACTION(ADVICE_OVERWRITE),
               a->app->name);
}

static struct app_restore begin(struct restoring *r, const Fly__V1__SavedApp *saved)
{
    command_step(r->job->command, "restore_app", saved->record->name, "restoring app %s of %s",
                 saved->record->name, saved->record->owner);
    return (struct app_restore){.r = r,
                                .saved = saved,
                                .app = saved->record,
                                .is_pending = backup_app_is_pending(saved->record),
                                .hold = restore_find_hold(r, saved->record),
                                .request = FLY__V1__CHANGE_APP_REQUEST__INIT,
                                .rollout = FLY__V1__APP_ROLLOUT__INIT};
}

static void note_failure(const struct app_restore *a)
{
    (void)restore_problem(a->r, "app", a->app->name, a->app->owner);
    if (a->hold != NULL && !a->hold->ended) {
        a->hold->failed = true;
    }
}

/* They start after all volumes of the unit are written, and before their app. */
static bool restore_databases(struct restoring *r)
{
    for (size_t i = 0; i < r->plan.n_apps; i++) {
        if (!restore_includes_database(r, r->plan.apps[i]->record)) {
            continue;
        }
        struct app_restore a = begin(r, r->plan.apps[i]);
        if (!prepare(&a) || !restore_record(&a)) {
            note_failure(&a);
            return backup_fail(r->job, FLY_UNAVAILABLE, "its database %s was not restored",
                               a.app->name);
        }
    }
    return true;
}

void restore_app(struct restoring *r, const Fly__V1__SavedApp *saved)
{
    struct app_restore a = begin(r, saved);

    if (!prepare(&a) || (!restore_includes_database(r, a.app) && !restore_databases(r)) ||
        !restore_record(&a)) {
        note_failure(&a);
    }
}
