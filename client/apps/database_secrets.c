#include "client/apps/database_secrets.h"

#include <string.h>

#include "client/apps/app_list.h"
#include "proto/auth/token_chain.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/app/databases.h"
#include "proto/model/compat/sentences.h"

enum { USERS_SIZE = 256 };

static const struct password {
    const char *kind;
    const char *name;
    bool is_in_data; /* otherwise the server reads the secret at each start */
} passwords[] = {
    {"postgres", "POSTGRES_PASSWORD", true},
    {"mariadb", "MARIADB_PASSWORD", true},
    {"redis", "REDIS_PASSWORD", false},
};

/* NULL: the app is not a database. */
static const struct password *password_of(const Fly__V1__App *app)
{
    const char *kind = databases_kind(app);

    for (size_t i = 0; kind != NULL && i < FLY_ARRAY_COUNT(passwords); i++) {
        if (strcmp(kind, passwords[i].kind) == 0) {
            return &passwords[i];
        }
    }
    return NULL;
}

const char *database_secrets_password(const Fly__V1__App *app)
{
    const struct password *password = password_of(app);

    return password != NULL ? password->name : NULL;
}

bool database_secrets_are_in_data(const Fly__V1__App *app)
{
    const struct password *password = password_of(app);

    return password != NULL && password->is_in_data;
}

/* NULL: the list has no such app with a live release. */
static const Fly__V1__AppStatus *find_live(const struct app_list *list, const char *owner,
                                           const char *name)
{
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__App *app = list->apps[i]->app;
        if (app->current != NULL && strcmp(app->owner, owner) == 0 &&
            strcmp(app->name, name) == 0) {
            return list->apps[i];
        }
    }
    return NULL;
}

/* Those that await their first release. VMs and other users' apps are named OWNER/NAME. */
static void add_future_users(const struct app_list *list, const Fly__V1__App *database,
                             json_t *names)
{
    const Fly__V1__AppStatus *status = find_live(list, database->owner, database->name);

    for (size_t i = 0; status != NULL && i < status->n_database_users; i++) {
        const char *name = status->database_users[i];
        if (strchr(name, '/') == NULL && find_live(list, database->owner, name) == NULL) {
            (void)json_array_append_new(names, json_string(name));
        }
    }
}

enum fly_status database_secrets_list_users(struct command *command, const Fly__V1__App *database,
                                            json_t *names, struct failure *failure)
{
    struct app_list list = {0};
    const enum fly_status status = app_list_records(command, &list, failure);

    for (size_t i = 0; status == FLY_OK && i < list.count; i++) {
        const Fly__V1__App *app = list.apps[i]->app;
        if (strcmp(app->owner, database->owner) == 0 && app_links_to(app, database->name)) {
            (void)json_array_append_new(names, json_string(app->name));
        }
    }
    add_future_users(&list, database, names);
    app_list_fini(&list);
    return status;
}

static void warn_of_password(struct command *command, const Fly__V1__App *app, const char *effect)
{
    json_t *names = json_array();
    struct failure failure = {0};
    char users[USERS_SIZE] = "";

    if (database_secrets_list_users(command, app, names, &failure) != FLY_OK) {
        (void)fly_append_string(users, sizeof users, " and in its apps");
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        (void)fly_append_string(users, sizeof users, i == 0 ? " and in " : ", ");
        (void)fly_append_string(users, sizeof users, json_string_value(json_array_get(names, i)));
    }
    command_say(command,
                "warning: only the secret changes, and %s: `flyrpc databases password %s` changes "
                "the password in the server%s",
                effect, app->name, users);
    failure_fini(&failure);
    json_decref(names);
}

void database_secrets_warn(struct command *command, const Fly__V1__App *app, const char *name)
{
    const struct password *password = password_of(app);

    if (password == NULL) {
        return;
    }
    if (strcmp(name, password->name) == 0) {
        warn_of_password(command, app,
                         password->is_in_data
                             ? "the server keeps its old password"
                             : "the apps that use the database keep the old password");
    }
    if (strcmp(password->kind, "mariadb") == 0 && strcmp(name, "MARIADB_ROOT_PASSWORD") == 0) {
        command_say(command, "warning: only the secret changes: the server keeps root's old "
                             "password until you run ALTER USER");
    }
}

static void warn_of_unknown_password(struct command *command, const Fly__V1__App *app)
{
    command_say(command,
                "warning: if this data has another password than %s has now, its apps cannot sign "
                "in until you run `flyrpc databases password %s`",
                app->name, app->name);
}

void database_secrets_warn_of_snapshot(struct command *command, const Fly__V1__App *app,
                                       int64_t time_ms)
{
    for (size_t i = 0; database_secrets_are_in_data(app) && i < app->n_history; i++) {
        const Fly__V1__AppEvent *event = app->history[i];
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED &&
            event->time_ms > time_ms &&
            compat_deployed_change(event).purpose == APP_PURPOSE(PASSWORD_CHANGE)) {
            command_say(command,
                        "warning: the snapshot has an earlier password of %s, so its apps cannot "
                        "sign in until you run `flyrpc databases password %s`",
                        app->name, app->name);
            return;
        }
    }
    /* The history keeps only the newest events, and begins with the latest. */
    if (database_secrets_are_in_data(app) && app->n_history > 0 &&
        app->history[app->n_history - 1]->time_ms > time_ms) {
        warn_of_unknown_password(command, app);
    }
}

static bool stores_password_in(const Fly__V1__App *app, const char *owner, const char *volume)
{
    if (app->current == NULL || !database_secrets_are_in_data(app) ||
        strcmp(app->owner, owner) != 0) {
        return false;
    }
    const Fly__V1__AppProcess *server = app->current->processes[0];
    for (size_t i = 0; i < server->n_volumes; i++) {
        if (strcmp(server->volumes[i], volume) == 0) {
            return true;
        }
    }
    return false;
}

void database_secrets_warn_of_volume(struct command *command, const Fly__V1__HostVolume *volume,
                                     uint32_t snapshot)
{
    const Fly__V1__VolumeSnapshot *chosen = NULL;
    struct app_list list = {0};
    struct failure failure = {0};

    for (size_t i = 0; i < volume->n_snapshots; i++) {
        if (snapshot == 0 || volume->snapshots[i]->number == snapshot) {
            chosen = volume->snapshots[i];
        }
    }
    if (chosen != NULL && app_list_records(command, &list, &failure) == FLY_OK) {
        for (size_t i = 0; i < list.count; i++) {
            if (stores_password_in(list.apps[i]->app, volume->subject, volume->name)) {
                database_secrets_warn_of_snapshot(command, list.apps[i]->app, chosen->time_ms);
            }
        }
    }
    failure_fini(&failure);
    app_list_fini(&list);
}

void database_secrets_warn_of_import(struct command *command, const char *owner, const char *volume)
{
    struct token_claims claims = {.scopes = 0};
    struct app_list list = {0};
    struct failure failure = {0};

    (void)token_claims_peek(command->settings.token, &claims);
    owner = owner[0] != '\0' ? owner : claims.subject;
    if (app_list_records(command, &list, &failure) == FLY_OK) {
        for (size_t i = 0; i < list.count; i++) {
            if (stores_password_in(list.apps[i]->app, owner, volume)) {
                warn_of_unknown_password(command, list.apps[i]->app);
            }
        }
    }
    failure_fini(&failure);
    app_list_fini(&list);
}
