/* flyrpc apps share and unshare - the users who may change an app besides its owner. */
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_audience.h"
#include "client/apps/app_calls.h"
#include "client/apps/app_databases.h"
#include "client/apps/app_print.h"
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
    json_t *databases; /* the names of those that were changed too */
    json_t *entrances; /* that the removed users have added; NULL: no user is removed */
    json_t *unknown;   /* the users whom the cluster does not know; NULL: not checked */
};

/* `summary` NULL: nothing was to change. */
static void put(const struct command *command, const struct sharing *s, const Fly__V1__App *app,
                json_t *summary)
{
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
    json_t *result =
        json_pack("{s:o,s:o,s:o,s:O,s:O*,s:O*}", "name", shape_text(app->name), "owner",
                  shape_text(app->owner), "collaborators", users, "databases", s->databases,
                  "entrances", s->entrances, "unknown_collaborators", s->unknown);
    command_put_json(summary != NULL ? shape_summary_into(result, summary) : result);
}

static bool collaborates(const Fly__V1__App *app, const char *user)
{
    for (size_t i = 0; i < app->n_collaborators; i++) {
        if (strcmp(app->collaborators[i], user) == 0) {
            return true;
        }
    }
    return false;
}

static int send_change(struct command *command, struct sharing *s, const Fly__V1__App *app,
                       struct rpc_reply *reply)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.name = app->name;
    request.owner = app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_COLLABORATORS;
    request.any_revision = true;
    request.add = request.remove = s->users;
    request.n_add = s->adds ? s->count : 0;
    request.n_remove = s->adds ? 0 : s->count;
    const int code = app_send_change(command, &request, reply);
    if (code == EXIT_DONE) {
        command_did(command, "the collaborators of %s were changed", app->name);
    }
    return code;
}

/* Names the users whose access to the database now differs from their access to its app. */
static void say_difference(struct command *command, const struct sharing *s, const char *owner,
                           const char *database, const char *advice)
{
    struct app_view view = {0};
    struct failure failure = {0};

    if (app_try_get(command, owner, database, &view, &failure) != FLY_OK) {
        command_say(command, "the collaborators of the database %s were not changed: %s", database,
                    advice);
    }
    for (size_t i = 0; view.app != NULL && i < s->count; i++) {
        if (collaborates(view.app, s->users[i]) != s->adds) {
            command_say(command, "%s %s a collaborator of the database %s: %s", s->users[i],
                        s->adds ? "is not" : "is still", database, advice);
        }
    }
    failure_fini(&failure);
    app_view_fini(&view);
}

static void say_entrances(const struct command *command, const struct sharing *s,
                          const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < s->count; i++) {
        json_t *added = app_say_entrances(command, status, s->users[i], "keeps this entrance");
        (void)json_array_extend(s->entrances, added);
        json_decref(added);
    }
}

static void say_database_entrances(struct command *command, const struct sharing *s,
                                   const Fly__V1__App *database)
{
    struct app_view view = {0};
    struct failure failure = {0};

    if (app_try_get(command, database->owner, database->name, &view, &failure) == FLY_OK) {
        say_entrances(command, s, view.status);
    } else {
        command_say(command, "warning: cannot list the entrances of %s: %s", database->name,
                    failure.message);
    }
    failure_fini(&failure);
    app_view_fini(&view);
}

static int change_databases(struct command *command, struct sharing *s,
                            const Fly__V1__AppStatus *status)
{
    int code = EXIT_DONE;

    for (size_t i = 0; code == EXIT_DONE && i < status->n_databases; i++) {
        const Fly__V1__App database = {.name = status->databases[i], .owner = status->app->owner};
        struct rpc_reply reply = {0};
        if (!s->with_databases) {
            say_difference(command, s, database.owner, database.name,
                           "--with-databases includes it");
            continue;
        }
        code = send_change(command, s, &database, &reply);
        if (code == EXIT_DONE) {
            command_say(command, "changed the collaborators of the database %s too", database.name);
            FLY_CHECK(json_array_append_new(s->databases, shape_text(database.name)) == 0);
        }
        if (code == EXIT_DONE && !s->adds) {
            say_database_entrances(command, s, &database);
        }
        rpc_reply_fini(&reply);
    }
    for (size_t i = 0; code == EXIT_DONE && i < status->n_shared_databases; i++) {
        say_difference(command, s, status->app->owner, status->shared_databases[i],
                       "another app also uses it, so it needs its own command");
    }
    return code;
}

static void warn_of_unknown(const struct command *command, const struct sharing *s)
{
    for (size_t i = 0; i < json_array_size(s->unknown); i++) {
        command_say(command, "warning: " UNKNOWN_USER_WARNING,
                    json_string_value(json_array_get(s->unknown, i)));
    }
}

static void check_added_users(struct command *command, struct sharing *s, const Fly__V1__App *app)
{
    struct app_view view = {0};
    struct failure failure = {0};

    if (app_try_get(command, app->owner, app->name, &view, &failure) == FLY_OK) {
        s->unknown = unknown_users_among(view.status, s->users, s->count);
        warn_of_unknown(command, s);
    } else {
        command_say(command, "warning: cannot check whether the users exist: %s", failure.message);
    }
    failure_fini(&failure);
    app_view_fini(&view);
}

static int change(struct command *command, struct sharing *s, const Fly__V1__AppStatus *status)
{
    const Fly__V1__App *app = status->app;
    struct rpc_reply reply = {0};
    int code = s->with_databases ? app_databases_require_version(command) : EXIT_DONE;

    s->entrances = s->adds ? NULL : json_array();
    code = code == EXIT_DONE ? send_change(command, s, app, &reply) : code;
    code = code == EXIT_DONE ? change_databases(command, s, status) : code;
    if (code == EXIT_DONE) {
        const Fly__V1__App *changed = ((const Fly__V1__ChangeAppReply *)reply.message)->app;
        json_t *summary = shape_summary_of_records(app, changed);
        if (s->adds) {
            app_say_reachable(command, status);
            check_added_users(command, s, app);
        } else {
            say_entrances(command, s, status);
        }
        put(command, s, changed, summary);
        json_decref(summary);
        for (size_t i = 0; !s->adds && i < s->count; i++) {
            if (!collaborates(app, s->users[i])) {
                command_say(command, "%s was not a collaborator of %s", s->users[i], app->name);
            }
        }
    }
    rpc_reply_fini(&reply);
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
    s.databases = json_array();
    int code = app_get(&command, "", name, &view);
    if (code == EXIT_DONE && !app_has_release(view.app)) {
        code = app_fail_without_record(&command, name);
    } else if (code == EXIT_DONE && s.count > 0) {
        code = change(&command, &s, view.status);
    } else if (code == EXIT_DONE) {
        s.unknown =
            unknown_users_among(view.status, view.app->collaborators, view.app->n_collaborators);
        warn_of_unknown(&command, &s);
        put(&command, &s, view.app, NULL);
    }
    json_decref(s.databases);
    json_decref(s.entrances);
    json_decref(s.unknown);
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
