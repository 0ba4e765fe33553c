/*
 * restore_copy - rewrites a backup so that it has only one app, under a new name. The copy shares
 * no volume, network, port or part of a host with any other app.
 */
#include <string.h>

#include "client/backup/restore.h"
#include "client/deploy/kept/isolation.h"
#include "client/deploy/kept/record.h"
#include "proto/model/copy_names.h"

struct renamed {
    const char *from;
    char *to;
};

struct copying {
    struct restoring *r;
    const Fly__V1__App *app; /* in the backup */
    char *name;
    struct renamed *volumes;
    size_t n_volumes;
};

/* Notes each text once, because several workloads can have the same setting. */
static void leave_out(struct copying *c, const char *what)
{
    json_t *list = json_object_get(c->r->job->result, "left_out");

    for (size_t i = 0; i < json_array_size(list); i++) {
        if (strcmp(json_string_value(json_array_get(list, i)), what) == 0) {
            return;
        }
    }
    (void)json_array_append_new(list, json_string(what));
    command_say(c->r->job->command, "the copy is without %s", what);
}

/* --- volumes --- */

static char *find_renamed(const struct copying *c, const char *volume)
{
    for (size_t i = 0; i < c->n_volumes; i++) {
        if (strcmp(c->volumes[i].from, volume) == 0) {
            return c->volumes[i].to;
        }
    }
    return NULL;
}

static char *rename_volume(struct copying *c, const char *volume, const char *process,
                           const char *path)
{
    const struct copy_mount mount = {c->app->name, c->name, process, path};
    char *name = find_renamed(c, volume);

    if (name == NULL) {
        name = backup_alloc(c->r->job, VOLUME_NAME_SIZE);
        if (!copy_name_derive(&mount, volume, name)) {
            copy_name_invent(c->name, volume, name);
        }
        BACKUP_APPEND(c->r->job, c, volumes, ((struct renamed){volume, name}));
    }
    return name;
}

/* --- workloads --- */

/* Services of one owner reach each other if their networks have the same name. */
static void isolate_service(struct copying *c, Fly__V1__Service *service)
{
    service->app = c->name;
    for (size_t i = 0; i < service->n_networks; i++) {
        const char *old = service->networks[i]->name;
        if (!isolation_owns_network(c->app->name, old)) {
            leave_out(c, backup_text(c->r->job, "the other apps in the network %s", old));
        }
        service->networks[i]->name = isolation_network_name(c->app->name, c->name, old);
    }
}

static void isolate_workload(struct copying *c, Fly__V1__Workload *w)
{
    struct backup_job *job = c->r->job;
    const char *process = w->service != NULL ? w->service->process : w->release->process;
    json_t *closed = json_array();

    w->release->app = c->name;
    for (size_t i = 0; i < w->n_volumes; i++) {
        w->volumes[i]->name = rename_volume(c, w->volumes[i]->name, process, w->volumes[i]->path);
    }
    isolation_close(w, closed);
    for (size_t i = 0; i < json_array_size(closed); i++) {
        leave_out(c, json_string_value(json_array_get(closed, i)));
    }
    json_decref(closed);
    for (size_t i = 0; i < w->n_links; i++) {
        leave_out(c, backup_text(job, "the link to %s", w->links[i]->name));
    }
    w->n_links = 0;
    if (w->service != NULL) {
        isolate_service(c, w->service);
    }
    for (size_t i = 0; i < w->n_env; i++) {
        if (strcmp(w->env[i]->name, RECORD_VARIABLE) == 0) {
            w->env[i]->value = isolation_mark_record(w->env[i]->value, c->app->name);
        }
    }
}

/* Only the current release: a rollback to an earlier one would mount the app's own volumes. */
static bool copy_workloads(struct copying *c, const Fly__V1__SavedApp *from, Fly__V1__SavedApp *to)
{
    struct backup_job *job = c->r->job;

    to->n_workloads = 0;
    for (size_t i = 0; i < from->n_workloads; i++) {
        Fly__V1__Workload *w = backup_unpack(job, &fly__v1__workload__descriptor,
                                             from->workloads[i].data, from->workloads[i].len);
        if (w == NULL || w->release == NULL) {
            return backup_fail(job, FLY_DATA_LOSS,
                               "a release in the backup is damaged: choose another with --from");
        }
        if (w->release->number == c->app->current->number) {
            isolate_workload(c, w);
            BACKUP_APPEND(job, to, workloads, backup_pack(job, &w->base));
        }
    }
    return true;
}

/* --- the record --- */

static Fly__V1__AppRelease *copy_release(struct copying *c)
{
    struct backup_job *job = c->r->job;
    const ProtobufCBinaryData packed = backup_pack(job, &c->app->current->base);
    Fly__V1__AppRelease *release =
        backup_unpack(job, &fly__v1__app_release__descriptor, packed.data, packed.len);

    for (size_t i = 0; i < release->n_processes; i++) {
        Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            p->volumes[k] = rename_volume(c, p->volumes[k], p->name, "");
        }
        p->n_publish = p->n_links = p->n_refused_by = 0;
        p->host_bound = p->host_network = false;
        if (p->service != NULL) {
            isolate_service(c, p->service);
        }
    }
    for (size_t i = 0; i < release->n_schedules; i++) {
        leave_out(c, backup_text(job, "the schedule %s", release->schedules[i]->name));
    }
    release->n_schedules = release->n_external_volumes = 0;
    return release;
}

static Fly__V1__App *copy_record(struct copying *c)
{
    struct backup_job *job = c->r->job;
    const Fly__V1__BackupManifest *m = c->r->manifest;
    Fly__V1__App *record = backup_message(job, &fly__v1__app__descriptor);

    record->name = c->name;
    record->owner = c->app->owner;
    record->current = copy_release(c);
    for (size_t i = 0; i < m->n_domains; i++) {
        if (strcmp(m->domains[i]->app, c->app->name) == 0 &&
            strcmp(m->domains[i]->owner, c->app->owner) == 0) {
            leave_out(c, backup_text(job, "the domain %s", m->domains[i]->name));
        }
    }
    for (size_t i = 0; i < c->app->n_collaborators; i++) {
        leave_out(c, backup_text(job, "the collaborator %s", c->app->collaborators[i]));
    }
    if (c->app->follow != NULL) {
        leave_out(c, "the followed branch");
    }
    if (c->app->public_ports) {
        leave_out(c, "--public");
    }
    if (c->app->protection != NULL) {
        leave_out(c, "protection");
    }
    for (size_t i = 0; i < c->app->n_standbys; i++) {
        if (c->app->standbys[i]->standby != 0) {
            leave_out(c, "a standby");
        }
    }
    return record;
}

/* --- the backup --- */

/* --yes may overwrite the volumes of an earlier copy, and nothing else. */
static bool spares_others(const struct copying *c)
{
    const struct restoring *r = c->r;

    if (restore_find_app(r, c->app->owner, c->name) != NULL) {
        return backup_fail(r->job, FLY_FAILED_PRECONDITION,
                           "app %s exists, and a copy replaces no app: choose another name, or run "
                           "`flyrpc apps destroy %s`",
                           c->name, c->name);
    }
    for (size_t i = 0; i < c->n_volumes; i++) {
        const char *volume = c->volumes[i].to;
        const char *user = find_renamed(c, volume) != NULL ? c->app->name : NULL;
        for (size_t k = 0; k < r->apps->n_apps; k++) {
            const Fly__V1__App *other = r->apps->apps[k]->app;
            user = backup_app_mounts(other, c->app->owner, volume) ? other->name : user;
        }
        if (user != NULL) {
            return backup_fail(
                r->job, FLY_FAILED_PRECONDITION,
                "the copy needs the volume name %s, which app %s uses: give the copy "
                "another name",
                volume, user);
        }
    }
    return true;
}

static void copy_volumes(struct copying *c, Fly__V1__BackupManifest *to)
{
    struct backup_job *job = c->r->job;
    const Fly__V1__BackupManifest *m = c->r->manifest;

    for (size_t i = 0; i < m->n_volumes; i++) {
        char *name = find_renamed(c, m->volumes[i]->name);
        if (name != NULL && strcmp(m->volumes[i]->owner, c->app->owner) == 0) {
            Fly__V1__SavedVolume *v = backup_alloc(job, sizeof *v);
            *v = *m->volumes[i];
            v->name = name;
            BACKUP_APPEND(job, to, volumes, v);
            restore_note(c->r, backup_text(job, "the copy has volume %s in place of %s", name,
                                           m->volumes[i]->name));
        }
    }
    for (size_t i = 0; i < m->n_one_by_one; i++) {
        if (strcmp(m->one_by_one[i]->app, c->app->name) == 0 &&
            strcmp(m->one_by_one[i]->owner, c->app->owner) == 0) {
            restore_note(c->r, m->one_by_one[i]->text);
        }
    }
}

bool restore_make_copy(struct restoring *r, const Fly__V1__SavedApp *saved)
{
    struct backup_job *job = r->job;
    struct copying c = {.r = r, .app = saved->record, .name = job->request->copy_name};
    Fly__V1__BackupManifest *m = backup_message(job, &fly__v1__backup_manifest__descriptor);
    Fly__V1__SavedApp *copy = backup_alloc(job, sizeof *copy);
    Fly__V1__StartBackupRequest *request = backup_alloc(job, sizeof *request);

    (void)json_object_set_new(job->result, "left_out", json_array());
    restore_keep_audience(r, saved, false); /* the notes are about the original's ports */
    *copy = *saved;
    if (!copy_workloads(&c, saved, copy)) {
        return false;
    }
    copy->record = copy_record(&c);
    if (!spares_others(&c)) {
        return false;
    }
    m->time_ms = r->manifest->time_ms;
    m->cluster = r->manifest->cluster;
    m->lan_only = r->manifest->lan_only;
    m->problems = r->manifest->problems;
    m->n_problems = r->manifest->n_problems;
    BACKUP_APPEND(job, m, apps, copy);
    copy_volumes(&c, m);
    restore_note(r, "the copy has the app's variables and secrets, so it can use the same "
                    "external services");
    *request = *job->request;
    request->app = c.name;
    request->owner = c.app->owner;
    job->request = request;
    r->manifest = m;
    return true;
}
