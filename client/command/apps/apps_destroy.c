/* flyrpc apps destroy - marks an app's record as destroyed, and waits for its replicas to stop. */
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_calls.h"
#include "client/apps/app_databases.h"
#include "client/apps/app_list.h"
#include "client/apps/trash/deletion.h"
#include "client/apps/trash/written.h"
#include "client/cli/arguments.h"
#include "client/cli/cluster_version.h"
#include "client/cli/confirm.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/cli/summary_print.h"
#include "client/command/apps/app_commands.h"
#include "client/lib/app_snapshot.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/databases.h"
#include "proto/model/software.h"

enum { KEY_PURGE = 0x200, KEY_YES, KEY_WITH_DATABASES };

static bool replicas_are_gone(void *user, const Fly__V1__AppStatus *status)
{
    if (app_has_release(status->app) || status->settled) {
        return true; /* an app that exists was deployed again meanwhile */
    }
    app_say_stopping(user, status);
    return false;
}

static int wait_for_replicas(struct command *command, const Fly__V1__AppStatus *before)
{
    struct app_progress progress = {.command = command};
    const struct app_wait wait = {replicas_are_gone, &progress,
                                  .timeout_ms = command->timeout_given_ms};
    struct app_view view = {0};
    const int code = app_wait(command, before->app->owner, before->app->name, &wait, &view);

    if (code == EXIT_DEADLINE || code == EXIT_INTERRUPTED) {
        command_say(command,
                    "the app is destroyed, and the cluster is still stopping its replicas");
    }
    for (size_t i = 0; code == EXIT_DONE && i < before->n_replicas; i++) {
        app_say_killed(command, before->replicas[i]->vm);
    }
    for (size_t i = 0; i < before->n_unreachable; i++) {
        command_say(command, "host %s is unreachable: its replicas may run until the host is back",
                    before->unreachable[i]);
    }
    app_view_fini(&view);
    return code == EXIT_DEADLINE ? EXIT_TRY_AGAIN : code;
}

static void warn_of_links(struct command *command, const Fly__V1__AppStatus *status)
{
    const Fly__V1__App *app = status->app;
    struct app_list list = {0};
    struct failure failure = {0};

    if (app_list_records(command, &list, &failure) != FLY_OK) {
        command_say(command, "warning: cannot check whether other apps use %s: %s", app->name,
                    failure.message);
    }
    for (size_t i = 0; i < list.count; i++) {
        const Fly__V1__App *other = list.apps[i]->app;
        if (strcmp(other->name, app->name) != 0 && app_links_to(other, app->name)) {
            command_say(command, "warning: %s links to %s, and will no longer reach it",
                        other->name, app->name);
        }
    }
    for (size_t i = 0; status->address != NULL && i < status->address->n_neighbors; i++) {
        if (status->address->neighbors[i]->is_vm) {
            command_say(command, "warning: the VM %s links to %s, and will no longer reach it",
                        status->address->neighbors[i]->name, app->name);
        }
    }
    failure_fini(&failure);
    app_list_fini(&list);
}

/* The summary names them too, but only after the question. */
static void warn_of_domains(const struct command *command, const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; status->address != NULL && i < status->address->n_domains; i++) {
        command_say(command, "warning: %s will no longer lead to %s",
                    status->address->domains[i]->name, status->app->name);
    }
}

static int destroy_record(struct command *command, const Fly__V1__AppStatus *status,
                          struct deletion *deletion, json_t **summary)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct rpc_reply written = {0};

    warn_of_links(command, status);
    if (!deletion->yes && command_asks(command)) {
        warn_of_domains(command, status);
    }
    if (!deletion_confirm_app(command, deletion, status->app)) {
        return EXIT_ERROR;
    }
    written_find(command, deletion->purge ? NULL : status, &written);
    struct app_snapshot *before = app_snapshot_create(status->app);
    app_snapshot_read(before, &command->session);
    request.name = status->app->name;
    request.owner = status->app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY;
    request.any_revision = true;
    request.purge = deletion->purge;
    int code = app_send_change(command, &request, &reply);
    if (code == EXIT_DONE) {
        const Fly__V1__App *destroyed = ((const Fly__V1__ChangeAppReply *)reply.message)->app;
        deletion->is_done = true;
        command_did(command, "the app %s is destroyed", status->app->name);
        *summary = app_snapshot_compare_destroyed(before, destroyed);
        summary_say(command, *summary);
        written_warn(command, &written,
                     &(struct written_change){.status = status, .summary = *summary});
        code = wait_for_replicas(command, status);
        if (code == EXIT_DONE && destroyed != NULL) {
            deletion_report_app(command, deletion, destroyed);
        }
    }
    app_snapshot_destroy(before);
    rpc_reply_fini(&written);
    rpc_reply_fini(&reply);
    return code;
}

static int destroy_database(struct command *command, const char *owner, const char *name,
                            bool purge, json_t *destroyed)
{
    struct deletion deletion = {.purge = purge, .yes = true};
    struct app_view view = {0};
    json_t *summary = NULL;
    int code = app_get(command, owner, name, &view);

    if (code == EXIT_DONE && view.status->n_database_users > 0) {
        command_say(command, "the database %s stays, because %s uses it now", name,
                    view.status->database_users[0]);
    } else if (code == EXIT_DONE && databases_kind(view.app) != NULL) {
        command_step(command, "destroy_app", name, "destroying the database %s", name);
        code = destroy_record(command, view.status, &deletion, &summary);
        FLY_CHECK(json_array_append_new(
                      destroyed, deletion_shape(&deletion, json_pack("{s:s}", "name", name))) == 0);
    }
    json_decref(summary);
    app_view_fini(&view);
    return code;
}

/* The databases end after their app, which may write to them until it has stopped. Once the app is
 * gone, nothing else names them, so this also runs after a failure. */
static int settle_databases(struct command *command, const Fly__V1__AppStatus *status,
                            const struct deletion *deletion, int code, json_t *destroyed)
{
    for (size_t i = 0; i < status->n_databases; i++) {
        const char *name = status->databases[i];
        if (code == EXIT_DONE && deletion->with_databases) {
            code = destroy_database(command, status->app->owner, name, deletion->purge, destroyed);
        } else {
            command_say(
                command, "the database %s was not destroyed%s: flyrpc apps destroy %s", name,
                status->app->protection != NULL ? ", and loses the app's protection" : "", name);
        }
    }
    app_databases_say_shared(command, status, "stays");
    return code;
}

static int destroy_unit(struct command *command, const Fly__V1__AppStatus *status,
                        struct deletion *deletion, json_t **summary, json_t *databases)
{
    char names[RPC_TEXT_SIZE];
    int code = deletion->with_databases ? app_databases_require_version(command) : EXIT_DONE;

    if (code != EXIT_DONE) {
        return code;
    }
    deletion->databases = status->n_databases > 0
                              ? app_databases_join(status->databases, status->n_databases, names)
                              : NULL;
    code = destroy_record(command, status, deletion, summary);
    deletion->databases = NULL;
    return deletion->is_done ? settle_databases(command, status, deletion, code, databases) : code;
}

/* The links of a preset all come from `flyrpc add`. */
static int destroy_preset(struct command *command, const Fly__V1__AppStatus *status,
                          const struct deletion *deletion, json_t *databases)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    Fly__V1__AppStatus unit = *status;
    struct rpc_reply reply = {0};
    char names[RPC_TEXT_SIZE];

    unit.databases = status->app->preset->links;
    unit.n_databases = status->app->preset->n_links;
    (void)app_databases_join(unit.databases, deletion->with_databases ? unit.n_databases : 0,
                             names);
    command_say(command, "%s has no release, so the trash cannot keep its variables and secrets",
                status->app->name);
    if (!deletion->yes && !command_confirm(command, "Destroy %s%s%s?", status->app->name,
                                           names[0] != '\0' ? " and " : "", names)) {
        return EXIT_ERROR;
    }
    request.name = status->app->name;
    request.owner = status->app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY;
    request.revision = status->app->revision;
    const int code = app_send_change(command, &request, &reply);
    rpc_reply_fini(&reply);
    return code == EXIT_DONE ? settle_databases(command, &unit, deletion, code, databases) : code;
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
        !cluster_version_below(command, SOFTWARE_OLDEST_MEMBER) &&
        command_try(command, &rpc_edge_releases, &list.base, &reply, NULL) == FLY_OK &&
        ((const Fly__V1__ReleasesReply *)reply.message)->n_releases > 0;
    rpc_reply_fini(&reply);
    if (!stored) {
        return app_fail_without_record(command, name);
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

static void take(int key, const char *value, void *user)
{
    struct deletion *deletion = user;

    (void)value;
    if (key == KEY_WITH_DATABASES) {
        deletion->with_databases = true;
    } else {
        *(key == KEY_PURGE ? &deletion->purge : &deletion->yes) = true;
    }
}

int apps_destroy_main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        APP_DATABASES_OPTION(KEY_WITH_DATABASES, "Also destroy the app's own databases"),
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
    json_t *summary = NULL;

    command_begin(&command, &spec, argc, argv);
    const char *name = command_plain(command.words[0]);
    json_t *databases = json_array();
    int code = app_get(&command, "", name, &view);
    if (code == EXIT_DONE && app_has_release(view.app)) {
        code = destroy_unit(&command, view.status, &deletion, &summary, databases);
    } else if (code == EXIT_DONE && view.app->preset != NULL) {
        code = destroy_preset(&command, view.status, &deletion, databases);
    } else if (code == EXIT_DONE) {
        code = view.app->revision == 0 ? destroy_releases(&command, name, &deletion)
                                       : app_fail_missing(&command, name);
    }
    if (code == EXIT_DONE && command.json) {
        json_t *result = json_pack("{s:s,s:i,s:O}", "name", name, "destroyed",
                                   (int)view.status->n_replicas, "databases", databases);
        command_put_json(shape_summary_into(deletion_shape(&deletion, result), summary));
    } else if (code == EXIT_DONE) {
        command_put_line("destroyed", name);
    }
    json_decref(databases);
    json_decref(summary);
    app_view_fini(&view);
    return command_end(&command, code);
}
