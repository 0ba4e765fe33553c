#include "client/apps/database_secrets.h"

#include <string.h>

#include "client/apps/app_list.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/databases.h"

enum { USERS_SIZE = 256 };

static const struct {
    const char *kind;
    const char *name;
    const char *effect;
} passwords[] = {
    {"postgres", "POSTGRES_PASSWORD", "the server keeps its old password"},
    {"mariadb", "MARIADB_PASSWORD", "the server keeps its old password"},
    {"redis", "REDIS_PASSWORD", "the apps that use the database keep the old password"},
};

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
                "warning: only the secret changes, and %s: `flyrpc database password %s` changes "
                "the password in the server%s",
                effect, app->name, users);
    failure_fini(&failure);
    json_decref(names);
}

void database_secrets_warn(struct command *command, const Fly__V1__App *app, const char *name)
{
    const char *kind = databases_kind(app);

    if (kind == NULL) {
        return;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(passwords); i++) {
        if (strcmp(kind, passwords[i].kind) == 0 && strcmp(name, passwords[i].name) == 0) {
            warn_of_password(command, app, passwords[i].effect);
        }
    }
    if (strcmp(kind, "mariadb") == 0 && strcmp(name, "MARIADB_ROOT_PASSWORD") == 0) {
        command_say(command, "warning: only the secret changes: the server keeps root's old "
                             "password until you run ALTER USER");
    }
}
