/* flyrpc apps, apps show and ps - desired against healthy replicas, with the cause. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_address.h"
#include "client/apps/app_argument.h"
#include "client/apps/app_list.h"
#include "client/apps/app_outage.h"
#include "client/apps/app_print.h"
#include "client/apps/app_service.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/apps/app_commands.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/text.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

command_main command_logs, command_open, command_releases, command_restart, command_scale,
    command_start, command_stop;

static const char *ps_service; /* NULL: all processes */

enum { KEY_ALL = 0x200, PENDING_SIZE = 256 };

static bool lists_all;

/* Takes the apps that only --all shows out of the list, and names them in a note. */
static void omit_unlisted(const struct command *command, struct app_list *list)
{
    char names[RPC_TEXT_SIZE] = "";
    size_t used = 0;
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__App *app = list->apps[i]->app;
        if (lists_all || !app_is_pending(app) || app_is_listed(app)) {
            list->apps[kept++] = list->apps[i];
        } else {
            fly_text_append(names, sizeof names, &used, "%s%s", used > 0 ? ", " : "", app->name);
        }
    }
    list->count = kept;
    if (used > 0) {
        command_say(command, "--all also lists the apps without a release: %s", names);
    }
}

/* Runs a command that prints all apps, or the app that its argument names. */
static int show_apps(const struct command_spec *spec, int argc, char **argv,
                     int (*put)(struct command *command, const struct app_list *list))
{
    struct command command;
    struct app_list list = {.with_pending = true};
    struct failure failure = {0};
    int code = EXIT_DONE;

    command_begin(&command, spec, argc, argv);
    ps_service = strcmp(spec->name, "flyrpc ps") == 0 ? app_service_take(&command, NULL) : NULL;
    const char *name = command.word_count > 0 ? command_plain(command.words[0]) : NULL;
    if (name != NULL && name[0] == '\0') {
        command_usage("the app's name is empty");
    }
    if ((name != NULL ? app_list_named(&command, name, &list, &failure)
                      : app_list_all(&command, &list, &failure)) != FLY_OK) {
        code = command_fail(&command, &failure);
    } else if (name != NULL && list.count == 0 && list.missing[0] == '\0') {
        code = app_fail_missing(&command, name);
    } else {
        omit_unlisted(&command, &list);
        code = put(&command, &list);
    }
    if (code == EXIT_DONE && list.missing[0] != '\0') {
        command_say(&command, "incomplete result: %s does not answer", list.missing);
        code = EXIT_TRY_AGAIN;
    }
    failure_fini(&failure);
    app_list_fini(&list);
    return command_end(&command, code);
}

/* Scripts may rely on the words of a piped table, so only a terminal gets the failure there. */
static void explain_pending(const struct command *command, const Fly__V1__App *app,
                            char out[static PENDING_SIZE])
{
    const Fly__V1__AppEvent *failed = app_first_failure(app);

    if (failed != NULL && text_terminal_width(stdout) != SIZE_MAX) {
        (void)snprintf(out, PENDING_SIZE,
                       "the first deploy of %.63s's app failed: see `flyrpc history %.63s`",
                       app->owner, app->name);
        return;
    }
    (void)snprintf(out, PENDING_SIZE, "%.63s has not deployed it yet", app->owner);
    if (failed != NULL) {
        command_say(command, "%s: %s", app->name, failed->text);
    }
}

static void add_row(struct table *table, struct command *command, const Fly__V1__AppStatus *status,
                    bool is_indented)
{
    char name[RPC_TEXT_SIZE];
    const Fly__V1__AppRelease *live = shape_app_release(status->app);
    char address[APP_ADDRESS_SIZE];
    char state[RPC_TEXT_SIZE];
    char pending[PENDING_SIZE] = "";
    char release[16];
    char replicas[32];
    char survives[RPC_TEXT_SIZE];

    (void)snprintf(release, sizeof release, "%u", live != NULL ? live->number : 0);
    (void)snprintf(replicas, sizeof replicas, "%u/%u", status->healthy, status->desired);
    (void)snprintf(name, sizeof name, "%s%s", is_indented ? "  " : "", status->app->name);
    app_state_text(status, state);
    if (app_is_pending(status->app)) { /* several users may have such an app under one name */
        explain_pending(command, status->app, pending);
        (void)snprintf(state, sizeof state, "pending: %s", pending);
    }
    app_address(command, status, address);
    if (address[0] == '\0' && status->address != NULL && status->address->n_routes > 0) {
        const Fly__V1__AppRoute *route = status->address->routes[0];
        (void)snprintf(address, sizeof address, "%s%s", route->domain,
                       strcmp(route->path, "/") != 0 ? route->path : "");
    }
    FLY_CHECK(table_add(
        table, (const char *const[]){name, release, replicas, state, address,
                                     shape_app_survival_text(status, survives, sizeof survives)}));
    app_explain_row(table, status, pending[0] != '\0' ? pending : status->cause);
}

/* The app under which a database is shown; NULL: the list has none. */
static const Fly__V1__AppStatus *find_parent(const struct app_list *list,
                                             const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < list->count && status->database_of[0] != '\0'; i++) {
        const Fly__V1__App *app = list->apps[i]->app;
        if (strcmp(app->name, status->database_of) == 0 &&
            strcmp(app->owner, status->app->owner) == 0) {
            return list->apps[i];
        }
    }
    return NULL;
}

static void add_rows(struct table *table, struct command *command, const struct app_list *list)
{
    const Fly__V1__AppStatus **parents =
        (const Fly__V1__AppStatus **)calloc(list->count + 1, sizeof(void *));

    FLY_CHECK(parents != NULL);
    for (size_t i = 0; i < list->count; i++) {
        parents[i] = find_parent(list, list->apps[i]);
    }
    for (size_t i = 0; i < list->count; i++) {
        if (parents[i] != NULL) {
            continue;
        }
        add_row(table, command, list->apps[i], false);
        for (size_t k = 0; k < list->count; k++) {
            if (parents[k] == list->apps[i]) {
                add_row(table, command, list->apps[k], true);
            }
        }
    }
    free((void *)parents);
}

static int put_list(struct command *command, const struct app_list *list)
{
    static const struct table_column columns[] = {
        {"NAME", false},  {"RELEASE", true},  {"HEALTHY", true},
        {"STATE", false}, {"ADDRESS", false}, {"SURVIVES HOST LOSS", false}};

    if (command->json) {
        for (size_t i = 0; i < list->count; i++) {
            command_put_json_element(
                app_json_with_url(command, list->apps[i], shape_app_summary(list->apps[i])), i);
        }
        command_end_json_elements(list->count);
        return EXIT_DONE;
    }
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    TABLE_RANK(table, "ADDRESS", "HEALTHY", "SURVIVES HOST LOSS", "RELEASE");
    add_rows(table, command, list);
    table_finish(table, stdout);
    return EXIT_DONE;
}

static int put_details(struct command *command, const struct app_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (command->json) {
            command_put_json(
                app_json_with_url(command, list->apps[i], shape_app_status(list->apps[i])));
        } else {
            app_put_details(command, list->apps[i]);
        }
    }
    return EXIT_DONE;
}

static int put_replicas(struct command *command, const struct app_list *list)
{
    char health[RPC_TEXT_SIZE];
    size_t count = 0;
    int code = EXIT_DONE;

    if (command->json) {
        for (size_t i = 0; i < list->count; i++) {
            for (size_t k = 0; k < list->apps[i]->n_replicas; k++) {
                if (list->apps[i]->replicas[k]->vm != NULL) {
                    command_put_json_element(
                        shape_app_replica(list->apps[i]->app, list->apps[i]->replicas[k]), count++);
                }
            }
        }
        command_end_json_elements(count);
    } else {
        app_put_replicas(list->apps, list->count);
    }
    (void)fflush(stdout);
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__AppStatus *status = list->apps[i];
        if (!command->json) {
            app_health_text(status, health);
            command_say(command, "%s%s%s has %s", status->app->name, ps_service != NULL ? "/" : "",
                        ps_service != NULL ? ps_service : "", health);
        }
        if (app_outage_hides_replicas(status)) {
            command_say(command, "incomplete result: host %s does not answer",
                        status->unreachable[0]);
            code = EXIT_TRY_AGAIN;
        }
    }
    return code;
}

static int put_chosen_replicas(struct command *command, const struct app_list *list)
{
    if (ps_service == NULL || list->count == 0) {
        return put_replicas(command, list);
    }
    app_service_require(list->apps[0]->app, ps_service);
    const Fly__V1__AppStatus own = app_service_status(list->apps[0], ps_service);
    const Fly__V1__AppStatus *apps[] = {&own};
    return put_replicas(command, &(struct app_list){.apps = apps, .count = 1});
}

COMMAND_MAIN(command_ps)
{
    const struct command_spec spec = {
        .name = "flyrpc ps",
        .args_doc = "APP[/SERVICE]",
        .app = &app_argument_or_service,
        .doc = "Lists the replicas of an app, and says how many of the desired ones are healthy.\v"
               "Exit code 75 means that a host does not answer, so its replicas are unknown.",
        .words_min = 1,
        .words_max = 1,
    };

    return show_apps(&spec, argc, argv, put_chosen_replicas);
}

static int show_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc apps show",
        .example = "shop",
        .args_doc = "APP",
        .app = &app_argument,
        .doc = "Shows an app's state, processes, replicas, rollout and recent events.",
        .words_min = 1,
        .words_max = 1,
    };

    return show_apps(&spec, argc, argv, put_details);
}

static void take_all(int key, const char *value, void *user)
{
    (void)key;
    (void)value;
    (void)user;
    lists_all = true;
}

static int list_main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"all", KEY_ALL, NULL, 0, "Also list the apps whose first deploy has failed", 0}, {0}};
    const struct command_spec spec = {
        .name = "flyrpc apps list",
        .doc = "Lists apps with their healthy and desired replicas.\v"
               "An app's own databases are indented below it.",
        .options = options,
        .take = take_all,
    };

    return show_apps(&spec, argc, argv, put_list);
}

COMMAND_MAIN(command_apps)
{
    static const struct command_entry commands[] = {
        {"list", list_main, "List apps with their state and address", NULL},
        {"create", apps_create_main, "Create an app before its first deploy", NULL},
        {"show", show_main, "Show one app in detail", NULL},
        {"set", apps_set_main, "Change ports, schedules, volumes or other settings", NULL},
        {"settings", apps_settings_main, "List each setting's value and its source", NULL},
        {"keep", apps_keep_main, "Move the files that an app has written into volumes", NULL},
        {"outdated", apps_outdated_main, "Check whether image tags have moved", NULL},
        {"remote", apps_remote_main, "Show how to deploy with git push", NULL},
        {"share", apps_share_main, "List or add collaborators", NULL},
        {"unshare", apps_unshare_main, "Remove collaborators", NULL},
        {"destroy", apps_destroy_main, "Destroy an app and its replicas", NULL},
        {"logs", command_logs, NULL, "shop"},
        {"open", command_open, NULL, "shop"},
        {"releases", command_releases, NULL, "shop"},
        {"restart", command_restart, NULL, "shop"},
        {"scale", command_scale, NULL, "shop"},
        {"start", command_start, NULL, "shop"},
        {"stop", command_stop, NULL, "shop"},
    };

    return command_dispatch("flyrpc apps", "Manages the apps that 'flyrpc deploy' creates.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}
