/*
 * restore_copy - rewrites a backup so that it has only one app, and perhaps its databases, under
 * new names. The copy shares no volume, network, port or part of a host with any other app.
 */
#include <string.h>

#include "client/backup/restore.h"
#include "client/deploy/kept/isolation.h"
#include "client/deploy/kept/record.h"
#include "client/lib/advice.h"
#include "proto/base/id.h"
#include "proto/model/app/copy_names.h"
#include "proto/model/service.h"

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
    struct renamed databases[DATABASES_MAX]; /* those that are copied with the app */
    size_t n_databases;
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

/* --- databases --- */

/* NULL: the link does not lead to a database that is copied too. */
static char *find_database(const struct copying *c, const char *link)
{
    for (size_t i = 0; i < c->n_databases; i++) {
        if (strcmp(c->databases[i].from, link) == 0) {
            return c->databases[i].to;
        }
    }
    return NULL;
}

static bool is_name_part(char letter)
{
    return letter != '\0' && strchr("abcdefghijklmnopqrstuvwxyz0123456789-_.", letter) != NULL;
}

/* Whether the name at `at` is a host name: NAME.internal, the host of a URL, or the whole text. */
static bool is_host(const char *text, const char *at, size_t size)
{
    if (at > text && is_name_part(at[-1])) {
        return false;
    }
    return strncmp(at + size, ".internal", strlen(".internal")) == 0 ||
           (at > text && at[-1] == '@' && !is_name_part(at[size])) ||
           (at == text && at[size] == '\0');
}

static char *rename_host(struct backup_job *job, char *text, const struct renamed *database)
{
    const size_t size = strlen(database->from);

    for (const char *at = strstr(text, database->from); at != NULL;) {
        size_t next = (size_t)(at - text) + size;
        if (is_host(text, at, size)) {
            next = (size_t)(at - text) + strlen(database->to);
            text = backup_text(job, "%.*s%s%s", (int)(at - text), text, database->to, at + size);
        }
        at = strstr(text + next, database->from);
    }
    return text;
}

/* Keeps only the links to the copied databases, and points the variables at those copies. */
static void redirect_links(struct copying *c, Fly__V1__Workload *w)
{
    size_t kept = 0;

    for (size_t i = 0; i < w->n_links; i++) {
        char *copy = find_database(c, w->links[i]->name);
        if (copy == NULL) {
            leave_out(c, backup_text(c->r->job, "the link to %s", w->links[i]->name));
            continue;
        }
        w->links[i]->name = copy;
        w->links[kept++] = w->links[i];
    }
    w->n_links = kept;
    for (size_t i = 0; i < w->n_env; i++) {
        for (size_t k = 0; k < c->n_databases; k++) {
            w->env[i]->value = rename_host(c->r->job, w->env[i]->value, &c->databases[k]);
        }
    }
}

static void redirect_process(const struct copying *c, Fly__V1__AppProcess *p)
{
    size_t kept = 0;

    for (size_t i = 0; i < p->n_links; i++) {
        char *copy = find_database(c, p->links[i]);
        if (copy != NULL) {
            p->links[kept++] = copy;
        }
    }
    p->n_links = kept;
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
    redirect_links(c, w);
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
                               "a release in the backup is damaged: choose another with %s",
                               ADVISE_ACTION(ADVICE_CHOOSE_BACKUP));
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
        for (size_t k = 0; k < p->n_read_only_volumes; k++) {
            p->read_only_volumes[k] = rename_volume(c, p->read_only_volumes[k], p->name, "");
        }
        redirect_process(c, p);
        p->n_publish = p->n_refused_by = 0;
        p->host_bound = service_has_shared_network(p->service);
        p->host_network = p->open = false;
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
    record->created = backup_app_is_pending(c->app);
    record->preset = c->app->preset; /* only as the mark of a pending app */
    for (size_t i = 0; i < m->n_domains; i++) {
        if (strcmp(m->domains[i]->app, c->app->name) == 0 &&
            strcmp(m->domains[i]->owner, c->app->owner) == 0) {
            leave_out(c, backup_text(job, "the domain %s", m->domains[i]->name));
        }
    }
    record->stopped = !record->created && restore_has_password(c->r, c->app);
    if (record->stopped) {
        restore_note(c->r,
                     backup_text(job,
                                 "the copy is stopped, because it lacks the app's password: "
                                 "give it one with `flyrpc domains add %s DOMAIN --password`, "
                                 "and run `flyrpc start %s`",
                                 c->name, c->name));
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
static bool spares_others(const struct copying *c, bool may_exist)
{
    const struct restoring *r = c->r;

    if (!may_exist && restore_overwrites(c->app, restore_find_app(r, c->app->owner, c->name))) {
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
            if (strcmp(other->name, c->name) != 0 &&
                backup_app_mounts(other, c->app->owner, volume)) {
                user = other->name;
            }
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

static bool copy_app(struct copying *c, const Fly__V1__SavedApp *saved, bool may_exist,
                     Fly__V1__BackupManifest *to)
{
    Fly__V1__SavedApp *copy = backup_alloc(c->r->job, sizeof *copy);

    restore_keep_audience(c->r, saved, false); /* the notes are about the original's ports */
    *copy = *saved;
    if (!copy_workloads(c, saved, copy)) {
        return false;
    }
    copy->record = copy_record(c);
    if (!spares_others(c, may_exist)) {
        return false;
    }
    BACKUP_APPEND(c->r->job, to, apps, copy);
    copy_volumes(c, to);
    return true;
}

/* An unfinished restore of the app's copy may have created the database's copy already. */
static bool copy_database(struct copying *app, const Fly__V1__SavedApp *saved,
                          const Fly__V1__App *live, Fly__V1__BackupManifest *to)
{
    struct backup_job *job = app->r->job;
    const char *name = saved->record->name;
    const size_t size = strlen(app->app->name);
    const bool has_prefix = strncmp(name, app->app->name, size) == 0 && name[size] == '-';
    struct copying c = {.r = app->r, .app = saved->record};

    c.name = backup_text(job, "%s-%s", app->name, has_prefix ? name + size + 1 : name);
    if (!fly_name_ok(c.name)) {
        return backup_fail(job, FLY_INVALID_ARGUMENT,
                           "the copy of the database %s cannot be named %s: give the copy a "
                           "shorter name",
                           name, c.name);
    }
    for (size_t i = 0; i < app->n_databases; i++) {
        if (strcmp(app->databases[i].to, c.name) == 0) {
            return backup_fail(job, FLY_FAILED_PRECONDITION,
                               "the copies of %s and %s would both be named %s: copy each with %s",
                               app->databases[i].from, name, c.name,
                               ADVISE_ACTION(ADVICE_COPY_EACH_APP));
        }
    }
    app->databases[app->n_databases++] = (struct renamed){name, c.name};
    restore_note(c.r,
                 backup_text(job, "the copy has the database %s in place of %s", c.name, name));
    const Fly__V1__AppProcess *server = saved->record->current->processes[0];
    const char *volume = rename_volume(&c, server->volumes[0], server->name, "");
    const bool has_begun = backup_is_restoring(live, live->owner, volume);
    c.n_volumes = 0; /* the workloads know the paths, from which some names follow */
    return copy_app(&c, saved, has_begun, to);
}

static bool copy_databases(struct copying *c, const Fly__V1__App *live, Fly__V1__BackupManifest *to)
{
    struct backup_job *job = c->r->job;
    const Fly__V1__BackupManifest *m = c->r->manifest;
    const struct app_catalog catalog = restore_catalog(m);
    struct app_databases all;
    bool ok = true;

    databases_of_app(&catalog, c->app, &all);
    for (size_t i = 0; ok && i < m->n_apps; i++) {
        const Fly__V1__App *other = m->apps[i]->record;
        if (strcmp(other->owner, c->app->owner) != 0) {
            continue;
        }
        if (database_list_has(&all.shared, other->name)) {
            restore_note(
                c->r,
                backup_text(
                    job, "the database %s is not copied, because another app uses it: %s copies it",
                    other->name, ADVISE_ACTION_ON(ADVICE_COPY_APP, other->name)));
        } else if (database_list_has(&all.own, other->name) && job->request->with_databases) {
            ok = copy_database(c, m->apps[i], live, to);
        } else if (database_list_has(&all.own, other->name)) {
            restore_note(c->r, backup_text(job,
                                           "the database %s is not copied, so the copy has none: "
                                           "%s gives the copy its own",
                                           other->name, ADVISE_ACTION(ADVICE_INCLUDE_DATABASES)));
        }
    }
    return ok;
}

bool restore_make_copy(struct restoring *r, const Fly__V1__SavedApp *saved,
                       const Fly__V1__App *live)
{
    struct backup_job *job = r->job;
    struct copying c = {.r = r, .app = saved->record, .name = job->request->copy_name};
    Fly__V1__BackupManifest *m = backup_message(job, &fly__v1__backup_manifest__descriptor);
    Fly__V1__StartBackupRequest *request = backup_alloc(job, sizeof *request);

    (void)json_object_set_new(job->result, "left_out", json_array());
    if (!copy_databases(&c, live, m) || !copy_app(&c, saved, false, m)) {
        return false;
    }
    m->time_ms = r->manifest->time_ms;
    m->cluster = r->manifest->cluster;
    m->lan_only = r->manifest->lan_only;
    m->problems = r->manifest->problems;
    m->n_problems = r->manifest->n_problems;
    restore_note(r, "the copy has the app's variables and secrets, so it can use the same "
                    "external services");
    *request = *job->request;
    request->app = c.name;
    request->owner = c.app->owner;
    job->request = request;
    r->manifest = m;
    return true;
}
