/* flyrpc apps share and unshare - the users who may change an app besides its owner. */
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_calls.h"
#include "client/apps/app_print.h"
#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "client/cli/summary_print.h"
#include "client/command/apps/app_commands.h"
#include "client/lib/output/shape.h"
#include "proto/auth/token_claims.h"
#include "proto/base/check.h"

/* `summary` NULL: nothing was to change. */
static void put(const struct command *command, const Fly__V1__App *app, json_t *summary)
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
    json_t *result = json_pack("{s:o,s:o,s:o}", "name", shape_text(app->name), "owner",
                               shape_text(app->owner), "collaborators", users);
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

static int change(struct command *command, const Fly__V1__App *app, char **users, size_t count,
                  bool adds)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name = app->name;
    request.owner = app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_COLLABORATORS;
    request.any_revision = true;
    request.add = request.remove = users;
    request.n_add = adds ? count : 0;
    request.n_remove = adds ? 0 : count;
    const int code = app_send_change(command, &request, &reply);
    if (code == EXIT_DONE) {
        command_did(command, "the collaborators of %s were changed", app->name);
        const Fly__V1__App *changed = ((const Fly__V1__ChangeAppReply *)reply.message)->app;
        json_t *summary = shape_summary_of_records(app, changed);
        put(command, changed, summary);
        json_decref(summary);
        for (size_t i = 0; i < request.n_remove; i++) {
            if (!collaborates(app, users[i])) {
                command_say(command, "%s was not a collaborator of %s", users[i], app->name);
            }
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

static int run(const struct command_spec *spec, int argc, char **argv, bool adds)
{
    struct command command;
    struct app_view view = {0};
    char *users[COMMAND_WORDS_MAX];
    size_t count = 0;

    command_begin(&command, spec, argc, argv);
    const char *name = command_plain(command.words[0]);
    for (int i = 1; i < command.word_count; i++) {
        const char *user = command_plain(command.words[i]);
        if (user[0] == '\0' || strlen(user) >= TOKEN_SUBJECT_SIZE) {
            command_usage("a user's name must have 1 to %d bytes", TOKEN_SUBJECT_SIZE - 1);
        }
        users[count++] = (char *)(uintptr_t)user;
    }
    int code = app_get(&command, "", name, &view);
    if (code == EXIT_DONE && !app_has_release(view.app)) {
        code = app_fail_without_record(&command, name);
    } else if (code == EXIT_DONE && count > 0) {
        code = change(&command, view.app, users, count, adds);
    } else if (code == EXIT_DONE) {
        put(&command, view.app, NULL);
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

    return run(&spec, argc, argv, true);
}

int apps_unshare_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc apps unshare",
        .example = "shop ci",
        .args_doc = "APP USER...",
        .app = &app_argument_explicit,
        .doc = "Removes collaborators from an app.\v"
               "Replace the secrets that those users could read.",
        .words_min = 2,
        .words_max = COMMAND_WORDS_MAX,
    };

    return run(&spec, argc, argv, false);
}
