/* flyrpc databases list - the apps that are databases, with the apps that use them. */
#include "client/apps/app_databases.h"
#include "client/apps/app_list.h"
#include "client/apps/app_print.h"
#include "client/cli/print.h"
#include "client/command/database/commands.h"
#include "client/command/database/database.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/model/app/databases.h"

static void put_json(struct command *command, const struct app_list *list)
{
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__AppStatus *status = list->apps[i];
        const char *kind = databases_kind(status->app);
        if (kind != NULL) {
            json_t *object = app_json_with_url(command, status, shape_app_summary(status));
            (void)json_object_set_new(object, "database_kind", json_string(kind));
            command_put_json_element(object, count++);
        }
    }
    command_end_json_elements(count);
}

static void put_table(const struct app_list *list)
{
    static const struct table_column columns[] = {{"NAME", false},
                                                  {"KIND", false},
                                                  {"USED BY", false},
                                                  {"STATE", false},
                                                  {"SURVIVES HOST LOSS", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char survives[RPC_TEXT_SIZE];
    char users[RPC_TEXT_SIZE];
    char state[RPC_TEXT_SIZE];

    TABLE_RANK(table, "KIND", "USED BY", "SURVIVES HOST LOSS");
    table_set_content(table, "USED BY", TABLE_SENTENCES);
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__AppStatus *status = list->apps[i];
        const char *kind = databases_kind(status->app);
        if (kind == NULL) {
            continue;
        }
        app_state_text(status, state);
        const char *const cells[] = {
            status->app->name, kind,
            app_databases_join(status->database_users, status->n_database_users, users), state,
            shape_app_survival_text(status, survives, sizeof survives)};
        FLY_CHECK(table_add(table, cells));
        app_explain_row(table, status, status->cause);
    }
    table_finish(table, stdout);
}

int database_list_command(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc databases list",
        .doc = "Lists the databases of 'flyrpc databases add', with the apps that use them.",
    };
    struct app_list list = {0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (app_list_records(&command, &list, &failure) != FLY_OK) {
        code = command_fail(&command, &failure);
    } else if (command.json) {
        put_json(&command, &list);
    } else {
        put_table(&list);
    }
    for (size_t i = 0; code == EXIT_DONE && i < list.count; i++) {
        const Fly__V1__App *app = list.apps[i]->app;
        if (app->current != NULL && database_release_is_upgrade(app->current)) {
            command_say(&command, "the upgrade of %s is unfinished: see `flyrpc doctor`",
                        app->name);
        }
    }
    failure_fini(&failure);
    app_list_fini(&list);
    return command_end(&command, code);
}
