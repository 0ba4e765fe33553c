/*
 * restore_settings - a restore returns an app's release and data. Who may use the app, which branch
 * it follows and what is stopped are today's decisions.
 */
#include <string.h>

#include "client/backup/restore.h"
#include "client/deploy/kept/narrowing.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/lib/app_output/shape_audience.h"

/* For an app that was destroyed after the backup. A history that does not reach back to the backup
 * cannot tell, and counts as a change. */
static bool has_changed_access(const Fly__V1__App *saved, const Fly__V1__App *live)
{
    for (size_t i = 0; saved->n_history > 0 && i < live->n_history; i++) {
        const Fly__V1__AppEvent *event = live->history[i];
        if (event->time_ms == saved->history[0]->time_ms &&
            strcmp(event->text, saved->history[0]->text) == 0) {
            return false;
        }
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS) {
            break;
        }
    }
    return true;
}

/* The record that says who has access after the restore. */
static const Fly__V1__App *access_of(const Fly__V1__App *saved, const Fly__V1__App *live)
{
    return live->current != NULL || (app_is_pending(live) && app_holds_name(live)) ||
                   (live->destroyed_ms != 0 && has_changed_access(saved, live))
               ? live
               : saved;
}

static bool was_stopped_by_user(const struct restoring *r, const Fly__V1__App *live)
{
    const struct restore_hold *h = restore_find_hold(r, live);

    if (live->restoring != NULL) {
        return live->stopped && !live->restoring->starts_app;
    }
    return h != NULL && h->stopped ? h->app->stopped : live->stopped;
}

Fly__V1__App restore_settings(const struct restoring *r, const Fly__V1__App *saved,
                              const Fly__V1__App *live)
{
    const Fly__V1__App *access = access_of(saved, live);
    Fly__V1__App settings = FLY__V1__APP__INIT;

    settings.stopped = live->current != NULL ? was_stopped_by_user(r, live) : saved->stopped;
    settings.port = saved->port;
    settings.created = saved->created;
    settings.public_ports = live->current != NULL ? live->public_ports : saved->public_ports;
    settings.entrances = saved->entrances;
    settings.protection = saved->protection;
    settings.collaborators = access->collaborators;
    settings.n_collaborators = access->n_collaborators;
    settings.follow = access->follow;
    for (size_t i = 0; live->current != NULL && i < live->current->n_processes; i++) {
        const Fly__V1__AppProcess *today = live->current->processes[i];
        for (size_t k = 0; k < saved->current->n_processes; k++) {
            Fly__V1__AppProcess *p = saved->current->processes[k];
            if (p->service != NULL && strcmp(p->name, today->name) == 0) {
                p->stopped = today->stopped;
            }
        }
    }
    return settings;
}

static void note_entrances(struct restoring *r, const Fly__V1__App *saved)
{
    Fly__V1__AppAddress address = FLY__V1__APP_ADDRESS__INIT;
    Fly__V1__AppStatus status = FLY__V1__APP_STATUS__INIT;
    char text[SHAPE_AUDIENCE_TEXT_SIZE];

    address.lan_only = r->apps->lan_only || r->manifest->lan_only;
    status.address = &address;
    status.app = (Fly__V1__App *)(uintptr_t)saved;
    json_t *list = shape_audiences(&status, saved->current);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        restore_note(r,
                     backup_text(r->job, "app %s has this entrance again (audience %s): %s",
                                 saved->name, json_string_value(json_object_get(entry, "audience")),
                                 shape_audience_text(entry, text)));
    }
    json_decref(list);
    if (saved->public_ports) {
        restore_note(r, backup_text(r->job, "app %s is public, as in the backup", saved->name));
    }
}

static bool has_link(const Fly__V1__AppRelease *release, size_t process_count, const char *name)
{
    for (size_t i = 0; i < process_count; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (backup_names_include(p->links, p->n_links, name)) {
            return true;
        }
    }
    return false;
}

/* The restored release gets its links, because its program needs them. */
static void note_links(struct restoring *r, const Fly__V1__App *saved, const Fly__V1__App *live)
{
    for (size_t i = 0; i < saved->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = saved->current->processes[i];
        for (size_t k = 0; k < p->n_links; k++) {
            const char *name = p->links[k];
            if (!has_link(live->current, live->current->n_processes, name) &&
                !has_link(saved->current, i, name) && !backup_names_include(p->links, k, name)) {
                restore_note(r,
                             backup_text(r->job,
                                         "warning: app %s gets the link to %s again, although it "
                                         "was removed after the backup: `flyrpc apps set %s "
                                         "--unlink %s` closes it",
                                         saved->name, name, saved->name, name));
            }
        }
    }
}

void restore_note_settings(struct restoring *r, const Fly__V1__App *saved, const Fly__V1__App *live)
{
    const Fly__V1__App settings = restore_settings(r, saved, live);
    struct backup_job *job = r->job;

    for (size_t i = 0; i < saved->n_collaborators; i++) {
        const char *user = saved->collaborators[i];
        if (!backup_names_include(settings.collaborators, settings.n_collaborators, user)) {
            restore_note(r, backup_text(job,
                                        "%s was a collaborator of app %s, and does not get access "
                                        "again: `flyrpc apps share` gives it",
                                        user, saved->name));
        } else if (live->current == NULL) {
            restore_note(r, backup_text(job, "%s is a collaborator of app %s, as in the backup",
                                        user, saved->name));
        }
    }
    if (saved->follow != NULL && settings.follow == NULL) {
        restore_note(
            r, backup_text(job, "app %s does not follow its former branch again", saved->name));
    } else if (settings.follow != NULL) {
        restore_note(r, backup_text(job,
                                    "app %s follows a branch, whose next commit replaces the "
                                    "restored release",
                                    saved->name));
    }
    if (live->current == NULL) {
        note_entrances(r, saved);
    } else {
        note_links(r, saved, live);
    }
    if (saved->public_ports && !settings.public_ports) {
        restore_note(r, backup_text(job,
                                    "app %s does not become public again: `flyrpc apps set %s "
                                    "--public` does that",
                                    saved->name, saved->name));
    }
    if (settings.stopped) {
        restore_note(r, backup_text(job, "app %s stays stopped", saved->name));
    }
    for (size_t i = 0; !settings.stopped && i < saved->current->n_processes; i++) {
        if (saved->current->processes[i]->stopped) {
            restore_note(r, backup_text(job, "service %s/%s stays stopped", saved->name,
                                        saved->current->processes[i]->name));
        }
    }
}

/* --- audiences --- */

/* The digest changes too, or a deploy of the original files would find nothing to do. */
static void adopt_narrowed(Fly__V1__AppProcess *p, Fly__V1__Workload *w)
{
    p->digest[0] = w->release->digest[0] = p->digest[0] == '0' ? '1' : '0';
    p->web = p->web && w->port != 0;
    p->probe = p->probe && p->web;
    publishing_describe(w, p);
    for (size_t i = 0; w->service == NULL && i < w->n_env; i++) {
        if (strcmp(w->env[i]->name, RECORD_VARIABLE) == 0) {
            w->env[i]->value = narrowing_record(w->env[i]->value, w);
        }
    }
}

void restore_keep_audience(struct restoring *r, const Fly__V1__SavedApp *saved, bool says)
{
    const Fly__V1__App *live = restore_find_app(r, saved->record->owner, saved->record->name);
    const Fly__V1__AppRelease *release = saved->record->current;
    json_t *notes = json_array();

    for (size_t i = 0; app_has_release(live) && i < saved->n_workloads; i++) {
        Fly__V1__Workload *w = backup_unpack(r->job, &fly__v1__workload__descriptor,
                                             saved->workloads[i].data, saved->workloads[i].len);
        const bool current = w != NULL && w->release != NULL &&
                             w->release->number == release->number && w->release->digest[0] != '\0';
        for (size_t k = 0; current && k < release->n_processes; k++) {
            const struct narrowing n = {.app = saved->record->name,
                                        .live = live->current,
                                        .process = release->processes[k]->name,
                                        .is_main = k == 0,
                                        .notes = notes};
            if (strcmp(release->processes[k]->digest, w->release->digest) == 0 &&
                narrowing_apply(&n, w)) {
                adopt_narrowed(release->processes[k], w);
                saved->workloads[i] = backup_pack(r->job, &w->base);
            }
        }
    }
    for (size_t i = 0; says && i < json_array_size(notes); i++) {
        restore_note(r, backup_text(r->job, "app %s: %s", saved->record->name,
                                    json_string_value(json_array_get(notes, i))));
    }
    json_decref(notes);
}

bool restore_lacks_limit(const struct restoring *r)
{
    return r->manifest->lan_only && !r->apps->lan_only &&
           strcmp(r->manifest->cluster, r->job->order->cluster) != 0;
}
