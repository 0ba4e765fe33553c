/* restore_databases - includes an app's own databases in its restore, or says that they stay. */
#include <string.h>

#include "client/backup/restore.h"
#include "client/lib/advice.h"

static const Fly__V1__App *saved_at(const void *manifest, size_t index)
{
    return ((const Fly__V1__BackupManifest *)manifest)->apps[index]->record;
}

struct app_catalog restore_catalog(const Fly__V1__BackupManifest *manifest)
{
    return (struct app_catalog){saved_at, manifest, manifest->n_apps};
}

bool restore_includes_database(const struct restoring *r, const Fly__V1__App *app)
{
    return database_list_has(&r->databases, app->name) &&
           strcmp(r->databases.apps[0]->owner, app->owner) == 0;
}

bool restore_includes_volume(const struct restoring *r, const Fly__V1__SavedVolume *v)
{
    for (size_t i = 0; i < r->databases.count; i++) {
        if (backup_volume_user(r->databases.apps[i], v->owner, v->name) != NULL) {
            return true;
        }
    }
    return false;
}

/* NULL: the app does not exist in the cluster. */
static const Fly__V1__AppStatus *find_status(const struct restoring *r, const Fly__V1__App *app)
{
    for (size_t i = 0; i < r->apps->n_apps; i++) {
        const Fly__V1__App *live = r->apps->apps[i]->app;
        if (strcmp(live->name, app->name) == 0 && strcmp(live->owner, app->owner) == 0) {
            return r->apps->apps[i];
        }
    }
    return NULL;
}

/* Another app that uses the database today; NULL: none does. */
static const char *find_other_user(const struct restoring *r, const Fly__V1__App *app,
                                   const Fly__V1__App *database)
{
    const Fly__V1__AppStatus *live = find_status(r, database);

    for (size_t i = 0; live != NULL && i < live->n_database_users; i++) {
        if (strcmp(live->database_users[i], app->name) != 0) {
            return live->database_users[i];
        }
    }
    return NULL;
}

/* Whether the app's unfinished restore includes the database. */
static bool has_begun(const struct restoring *r, const Fly__V1__App *app,
                      const Fly__V1__App *database)
{
    const char *volume = database->current->processes[0]->volumes[0];

    for (size_t i = 0; i < r->n_records; i++) {
        if (strcmp(r->records[i]->name, app->name) == 0 &&
            backup_is_restoring(r->records[i], app->owner, volume)) {
            return true;
        }
    }
    return false;
}

static void note_shared(struct restoring *r, const char *database)
{
    restore_note(r, backup_text(r->job,
                                "the database %s is not restored, because another app uses it: %s "
                                "restores it for all of its apps",
                                database, ADVISE_ACTION_ON(ADVICE_RESTORE_APP, database)));
}

static void note_left(struct restoring *r, const Fly__V1__App *database)
{
    (void)json_array_append_new(json_object_get(r->job->result, "databases_left"),
                                json_string(database->name));
    restore_note(r, backup_text(r->job,
                                "the database %s is not restored%s: %s restores it with the app",
                                database->name,
                                find_status(r, database) != NULL ? "" : ", and does not exist now",
                                ADVISE_ACTION(ADVICE_INCLUDE_DATABASES)));
}

/* What the cluster has, and the backup does not know. */
static void note_present(struct restoring *r, const Fly__V1__App *app,
                         const struct app_databases *saved)
{
    const Fly__V1__AppStatus *live = find_status(r, app);
    const size_t count = live != NULL ? live->n_databases + live->n_shared_databases : 0;

    for (size_t i = 0; i < count; i++) {
        const char *name = i < live->n_databases ? live->databases[i]
                                                 : live->shared_databases[i - live->n_databases];
        if (!database_list_has(&saved->own, name) && !database_list_has(&saved->shared, name)) {
            restore_note(r, backup_text(r->job,
                                        "the database %s is not restored, because the backup does "
                                        "not have it as a database of %s",
                                        name, app->name));
        }
    }
    if (live != NULL && live->database_of[0] != '\0') {
        restore_note(
            r,
            backup_text(r->job, "the app %s is not restored: %s restores both", live->database_of,
                        ADVISE_ACTION_ON(ADVICE_RESTORE_APP_AND_DATABASES, live->database_of)));
    }
}

void restore_choose_databases(struct restoring *r, const Fly__V1__App *app)
{
    const struct app_catalog catalog = restore_catalog(r->manifest);
    json_t *included = json_array();
    struct app_databases saved;

    (void)json_object_update_new(r->job->result,
                                 json_pack("{s:o,s:[]}", "databases", included, "databases_left"));
    databases_of_app(&catalog, app, &saved);
    for (size_t i = 0; i < saved.own.count; i++) {
        const Fly__V1__App *database = saved.own.apps[i];
        if (find_other_user(r, app, database) != NULL && !has_begun(r, app, database)) {
            note_shared(r, database->name);
        } else if (r->job->request->with_databases || has_begun(r, app, database)) {
            r->databases.apps[r->databases.count++] = database;
            (void)json_array_append_new(included, json_string(database->name));
        } else {
            note_left(r, database);
        }
    }
    for (size_t i = 0; i < saved.shared.count; i++) {
        note_shared(r, saved.shared.apps[i]->name);
    }
    note_present(r, app, &saved);
}
