/* flyrpc apps share and unshare - the users who may change an app besides its owner. */
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_databases.h"
#include "client/apps/app_print.h"
#include "client/apps/change_driver.h"
#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "client/cli/summary_print.h"
#include "client/command/apps/app_commands.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/unknown_users.h"
#include "proto/auth/token_claims.h"
#include "proto/base/check.h"

enum { KEY_WITH_DATABASES = 0x200 };

struct sharing {
    bool adds;
    bool with_databases;
    char *users[COMMAND_WORDS_MAX];
    size_t count;
};

/* `summary` NULL: nothing was to change. */
static void put(const struct command *command, const struct app_change_result *change,
                const Fly__V1__App *app, json_t *summary)
{
    if (json_array_size(change->unknown_users) > 0) { /* the cluster stores no invites */
        command_say(command, "an invited user is unknown until the first sign-in, and then has "
                             "access without another command");
    }
    summary_say(command, summary);
    if (!command->json) {
        command_put_line("app", app->name);
        command_put_line("owner", app->owner);
        app_put_collaborators(app);
        return;
    }
    json_t *users = json_array();
    for (size_t i = 0; i < app->n_collaborators; i++) {
        FLY_CHECK(json_array_append_new(users, shape_text(app->collaborators[i])) == 0);
    }
    json_t *databases = json_array();
    for (size_t i = 0; i < json_array_size(change->databases); i++) {
        (void)json_array_append(databases,
                                json_object_get(json_array_get(change->databases, i), "name"));
    }
    json_t *result =
        json_pack("{s:o,s:o,s:o,s:o,s:O*,s:O*}", "name", shape_text(app->name), "owner",
                  shape_text(app->owner), "collaborators", users, "databases", databases,
                  "entrances", change->entrances, "unknown_collaborators", change->unknown_users);
    command_put_json(summary != NULL ? shape_summary_into(result, summary) : result);
}

static int list(struct command *command, const struct app_view *view)
{
    if (!app_is_listed(view->app) && !(app_is_pending(view->app) && view->got->may_change)) {
        return app_fail_missing(command, view->app->name);
    }
    json_t *unknown =
        unknown_users_among(view->status, view->app->collaborators, view->app->n_collaborators);
    for (size_t i = 0; i < json_array_size(unknown); i++) {
        command_say(command, "warning: " UNKNOWN_USER_WARNING,
                    json_string_value(json_array_get(unknown, i)));
    }
    put(command, &(struct app_change_result){.unknown_users = unknown}, view->app, NULL);
    json_decref(unknown);
    return EXIT_DONE;
}

static void note_acceptance(struct command *command, const struct app_change_target *target,
                            void *user)
{
    (void)user;
    command_did(command, "the collaborators of %s were changed", target->accepted->name);
}

static int share(struct command *command, struct sharing *s, const struct app_view *view)
{
    const struct change_driver driver = {.options.with_databases = s->with_databases,
                                         .accepted = note_acceptance};
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.change = APP_CHANGE(COLLABORATORS);
    request.any_revision = true;
    request.add = request.remove = s->users;
    request.n_add = s->adds ? s->count : 0;
    request.n_remove = s->adds ? 0 : s->count;
    struct app_change *change = change_drive(command, view, request, driver);
    const struct app_change_result *result = app_change_result(change);
    int code = result->outcome == APP_OUTCOME_MISSING && result->failed_database == NULL
                   ? app_fail_missing(command, view->app->name)
                   : change_show_failure(command, change);
    if (result->outcome == APP_OUTCOME_LATE) {
        command_say(command,
                    "the cluster has accepted the change, but the edge does not show it yet");
        code = EXIT_TRY_AGAIN;
    } else if (code == EXIT_DONE) {
        put(command, result, result->app->accepted, result->app->summary);
    }
    app_change_destroy(change);
    return code;
}

static void take(int key, const char *value, void *user)
{
    (void)key;
    (void)value;
    ((struct sharing *)user)->with_databases = true;
}

static int run(struct command_spec spec, int argc, char **argv, bool adds)
{
    static const struct argp_option options[] = {
        APP_DATABASES_OPTION(KEY_WITH_DATABASES, "Also change the app's own databases"), {0}};
    struct command command;
    struct app_view view = {0};
    struct sharing s = {.adds = adds};

    spec.options = options;
    spec.take = take;
    spec.user = &s;
    command_begin(&command, &spec, argc, argv);
    const char *name = command_plain(command.words[0]);
    for (int i = 1; i < command.word_count; i++) {
        const char *user = command_plain(command.words[i]);
        if (user[0] == '\0' || strlen(user) >= TOKEN_SUBJECT_SIZE) {
            command_usage("a user's name must have 1 to %d bytes", TOKEN_SUBJECT_SIZE - 1);
        }
        s.users[s.count++] = (char *)(uintptr_t)user;
    }
    if (s.with_databases && s.count == 0) {
        command_usage("--with-databases needs a USER");
    }
    int code = app_get(&command, "", name, &view);
    if (code == EXIT_DONE) {
        code = s.count > 0 ? share(&command, &s, &view) : list(&command, &view);
    }
    app_view_fini(&view);
    return command_end(&command, code);
}

int apps_share_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc apps share",
        .example = "shop ci",
        .args_doc = "APP [USER...]",
        .app = &app_argument_explicit,
        .doc = "Adds collaborators to an app, or lists them if no user is given.\v"
               "USER is the subject of a token. A collaborator may deploy and change the app, read "
               "its logs and secrets, and run programs in it. Only the owner and admins may "
               "destroy the app or change its collaborators.",
        .words_min = 1,
        .words_max = COMMAND_WORDS_MAX,
    };

    return run(spec, argc, argv, true);
}

int apps_unshare_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc apps unshare",
        .example = "shop ci",
        .args_doc = "APP USER...",
        .app = &app_argument_explicit,
        .doc = "Removes collaborators from an app.\v"
               "The command names the entrances that those users have added, which stay. Replace "
               "the secrets that the users could read.",
        .words_min = 2,
        .words_max = COMMAND_WORDS_MAX,
    };

    return run(spec, argc, argv, false);
}
