/* flyrpc apps destroy - marks an app's record as destroyed, and waits for its replicas to stop. */
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_databases.h"
#include "client/apps/change_driver.h"
#include "client/apps/trash/deletion.h"
#include "client/cli/arguments.h"
#include "client/cli/confirm.h"
#include "client/cli/print.h"
#include "client/cli/summary_print.h"
#include "client/command/apps/app_commands.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"
#include "proto/model/app/databases.h"

enum { KEY_PURGE = 0x200, KEY_YES, KEY_WITH_DATABASES, KEY_OWNER };

static const char *owner = "";

/* The summary names them too, but only after the question. */
static void warn_of_domains(const struct command *command, const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; status->address != NULL && i < status->address->n_domains; i++) {
        command_say(command, "warning: %s will no longer lead to %s",
                    status->address->domains[i]->name, status->app->name);
    }
}

/* The question offers no database that something else uses. NULL: none is left. */
static const char *name_databases(struct command *command, const struct app_change_target *app,
                                  char out[static RPC_TEXT_SIZE])
{
    const Fly__V1__App *record = app->before->app;
    char *names[DATABASES_MAX];
    size_t count = 0;

    for (size_t i = 0; i < app->database_count && count < DATABASES_MAX; i++) {
        struct failure failure = {0};
        struct app_view view = {0};
        if (app_try_get(command, record->owner, app->databases[i], &view, &failure) != FLY_OK ||
            databases_other_user(view.status, record->name) == NULL) {
            names[count++] = app->databases[i];
        }
        app_view_fini(&view);
        failure_fini(&failure);
    }
    return count > 0 ? app_databases_join(names, count, out) : NULL;
}

static bool confirm(struct command *command, const struct app_change_target *app,
                    bool *with_databases, void *user)
{
    struct deletion deletion = *(const struct deletion *)user;
    char names[RPC_TEXT_SIZE];

    if (!deletion.yes && command_asks(command)) {
        warn_of_domains(command, app->before);
        deletion.databases = name_databases(command, app, names);
    }
    const bool proceeds = deletion_confirm_app(command, &deletion, app->before->app);
    *with_databases = deletion.with_databases;
    return proceeds;
}

/* Processes, secrets and ports obviously go with the app. Its domains are among the settings. */
static void say_volumes_and_settings(const struct command *command, const json_t *summary)
{
    const json_t *entries = json_object_get(summary, SUMMARY_KEY);
    json_t *shown = shape_summary_empty();

    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *entry = json_array_get(entries, i);
        const char *kind = fly_json_text(entry, "kind");
        if (strcmp(kind, "volume") == 0 || strcmp(kind, "setting") == 0) {
            (void)json_array_append(json_object_get(shown, SUMMARY_KEY), entry);
        }
    }
    summary_say(command, shown);
    json_decref(shown);
}

static void note_acceptance(struct command *command, const struct app_change_target *target,
                            void *user)
{
    (void)user;
    command_did(command, "the app %s is destroyed", target->accepted->name);
    say_volumes_and_settings(command, target->summary);
}

/* Hosts may still store the settings and secrets of an app that lost its replicas before 0.13.0. */
static int destroy_releases(struct command *command, const char *name,
                            const struct deletion *deletion)
{
    Fly__V1__ReleasesRequest list = FLY__V1__RELEASES_REQUEST__INIT;
    Fly__V1__DropReleasesRequest drop = FLY__V1__DROP_RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    list.app = drop.app = (char *)(uintptr_t)name;
    const bool stored =
        command_try(command, &rpc_edge_releases, &list.base, &reply, NULL) == FLY_OK &&
        ((const Fly__V1__ReleasesReply *)reply.message)->n_releases > 0;
    rpc_reply_fini(&reply);
    if (!stored) {
        return app_fail_missing(command, name);
    }
    if (!deletion->yes && !command_confirm(command, "Destroy the app %s permanently?", name)) {
        return EXIT_ERROR;
    }
    if (!deletion->purge) {
        command_say(command, "the app has no record, so the trash cannot keep it");
    }
    (void)command_call(command, &rpc_edge_drop_releases, &drop.base, true, &reply, &code);
    rpc_reply_fini(&reply);
    return code;
}

static int destroy(struct command *command, const struct app_view *view, struct deletion *deletion)
{
    const struct change_driver driver = {
        .confirm = confirm, .accepted = note_acceptance, .user = deletion};
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    const char *name = view->app->name;

    request.change = APP_CHANGE(DESTROY);
    request.any_revision = true;
    request.purge = deletion->purge;
    struct app_change *change = change_drive(command, view, request, driver);
    const struct app_change_result *result = app_change_result(change);
    int code =
        result->outcome == APP_OUTCOME_MISSING && view->app->revision == 0 && owner[0] == '\0'
            ? destroy_releases(command, name, deletion)
            : change_show_failure(command, change);
    if (result->outcome == APP_OUTCOME_LATE ||
        (code == EXIT_INTERRUPTED && result->app->accepted != NULL)) {
        command_say(command,
                    "the app is destroyed, and the cluster is still stopping its replicas");
        code = code == EXIT_DONE ? EXIT_TRY_AGAIN : code;
    } else if (code == EXIT_DONE && command->json) {
        command_put_json(
            shape_summary_into(json_pack("{s:s,s:i,s:O,s:O?}", "name", name, "destroyed",
                                         (int)view->status->n_replicas, "databases",
                                         result->databases, "trash_id", result->app->trash_id),
                               result->app->summary));
    } else if (code == EXIT_DONE) {
        command_put_line("destroyed", name);
    }
    app_change_destroy(change);
    return code;
}

static void take(int key, const char *value, void *user)
{
    struct deletion *deletion = user;

    if (key == KEY_OWNER) {
        if (!fly_name_ok(value)) {
            command_usage("--owner: invalid user name '%.64s'", value);
        }
        owner = value;
    } else if (key == KEY_WITH_DATABASES) {
        deletion->with_databases = true;
    } else {
        *(key == KEY_PURGE ? &deletion->purge : &deletion->yes) = true;
    }
}

int apps_destroy_main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        APP_DATABASES_OPTION(KEY_WITH_DATABASES, "Also destroy the app's own databases"),
        {"owner", KEY_OWNER, "USER", 0, "Choose this user's app, if the name alone does not", 0},
        DELETION_PURGE_OPTION(KEY_PURGE),
        CONFIRM_OPTION(KEY_YES),
        {0}};
    struct deletion deletion = {.purge = false};
    const struct command_spec spec = {
        .name = "flyrpc apps destroy",
        .example = "shop",
        .args_doc = "NAME",
        .app = &app_argument_explicit,
        .doc = "Destroys an app with its releases, secrets and schedules. Volumes are kept.\v"
               "For 7 days, 'flyrpc trash restore' brings back the last release with its secrets. "
               "The replicas stop gracefully, and the command waits for them. An unreachable host "
               "stops its replicas when it returns.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &deletion,
    };
    struct command command;
    struct app_view view = {0};

    command_begin(&command, &spec, argc, argv);
    int code = app_get(&command, owner, command_plain(command.words[0]), &view);
    code = code == EXIT_DONE ? destroy(&command, &view, &deletion) : code;
    app_view_fini(&view);
    return command_end(&command, code);
}
