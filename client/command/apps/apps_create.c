/*
 * flyrpc apps create - makes an app without a release. An app that cannot start without a secret or
 * a database can then get those before its first deploy.
 */
#include "client/apps/app_argument.h"
#include "client/apps/change_driver.h"
#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "client/command/apps/app_commands.h"
#include "client/lib/app_output/shape_app.h"
#include "proto/base/id.h"

static void note_acceptance(struct command *command, const struct app_change_target *app,
                            void *user)
{
    (void)user;
    command_did(command, "the app %s was created", app->accepted->name);
}

static int create(struct command *command, const struct app_view *view)
{
    const struct change_driver driver = {.options.detaches = true, .accepted = note_acceptance};
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.change = APP_CHANGE(CREATE);
    request.any_revision = true;
    struct app_change *change = change_drive(command, view, request, driver);
    const struct app_change_target *app = app_change_result(change)->app;
    const int code = change_show_failure(command, change);
    if (code == EXIT_DONE && command->json) {
        command_put_json(shape_app_summary(app->after));
    } else if (code == EXIT_DONE) {
        command_put_line("name", app->accepted->name);
        command_put_line("owner", app->accepted->owner);
        command_put_line("release", "none yet");
    }
    app_change_destroy(change);
    return code;
}

int apps_create_main(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc apps create",
        .example = "shop",
        .args_doc = "NAME",
        .app = &app_argument_explicit,
        .doc = "Creates an app without a release, and reserves its name.\v"
               "'flyrpc secrets', 'flyrpc env' and 'flyrpc databases add --to' then prepare the "
               "app's first deploy. 'flyrpc deploy' also creates an app that does not exist.",
        .words_min = 1,
        .words_max = 1,
    };
    struct command command;
    struct app_view view = {0};

    command_begin(&command, &spec, argc, argv);
    const char *name = command_plain(command.words[0]);
    if (!fly_name_ok(name)) {
        command_usage("invalid app name '%.64s': use lower-case letters, digits and hyphens", name);
    }
    int code = app_get(&command, "", name, &view);
    code = code == EXIT_DONE ? create(&command, &view) : code;
    app_view_fini(&view);
    return command_end(&command, code);
}
