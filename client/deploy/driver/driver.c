#include "client/deploy/driver/driver.h"

#include <stdlib.h>

#include "client/apps/app_service.h"
#include "client/cli/end_hook.h"
#include "client/deploy/builder/build_log.h"
#include "client/deploy/compose/compose_translator.h"
#include "client/deploy/compose/project.h"
#include "client/deploy/driver/kind.h"
#include "client/deploy/driver/subdirectory.h"
#include "client/deploy/driver/submodule_choice.h"
#include "client/deploy/follow/branch.h"
#include "client/deploy/prepare/argument.h"
#include "client/deploy/prepare/expected.h"
#include "client/deploy/prepare/plan_print.h"
#include "client/deploy/prepare/redeploy.h"
#include "client/deploy/prepare/take_settings.h"
#include "client/deploy/prepare/whole_app.h"
#include "client/deploy/program/program_translator.h"
#include "client/deploy/request/repeat.h"
#include "client/deploy/rollout/preset.h"
#include "client/deploy/rollout/rollout.h"
#include "client/lib/advice.h"
#include "client/source/compose/compose.h"

enum { LAST_CALL_MS = 3000 };

/* --- the source --- */

static void take_secrets(struct deploy *d)
{
    for (size_t i = 0; i < d->secret_count && !d->inherit.only_plan; i++) {
        variables_take_secret(&d->plan.input.program.variables, d->secrets[i]);
    }
}

static int open_source(struct deploy *d)
{
    if (d->redeploy.version != NULL && d->plan.word == NULL) {
        take_secrets(d);
        return redeploy_restore_files(d);
    }
    if (!deploy_argument_check(d)) {
        return EXIT_ERROR;
    }
    project_default_source(d);
    deploy_plan_find_source(&d->plan, d->command);
    submodule_choice_apply(d);
    take_secrets(d);
    return EXIT_DONE;
}

/* --- the kind of app --- */

static void take_variable_files(struct deploy *d)
{
    const json_t *paths = json_object_get(d->compose, "env-file");

    for (size_t i = 0; i < json_array_size(paths); i++) {
        variables_take_file(&d->plan.input.program.variables,
                            json_string_value(json_array_get(paths, i)));
    }
}

/* Names the app after the program's files, and reads it. A Compose project reads --env-file in
 * another way, so beside a Compose file that waits until the kind is known. */
static int name_program(struct deploy *d)
{
    const struct deploy_source *source = &d->plan.source;
    const bool may_be_project = source->kind == DEPLOY_FOLDER && compose_find(source->path) != NULL;
    int code = EXIT_DONE;

    deploy_plan_make(&d->plan);
    deploy_target_init(&d->target, d->command, d->plan.input.name);
    if (!may_be_project) {
        take_variable_files(d);
    }
    if (d->inherit.only_plan) {
        deploy_look_up(d);
    } else {
        code = deploy_read_app(d);
    }
    if (code == EXIT_DONE && may_be_project && !kind_stays_project(d)) {
        take_variable_files(d);
    }
    return code;
}

static int choose_translator(struct deploy *d, const struct deploy_translator **out)
{
    *out = &compose_translator;
    if (kind_choose_project(d)) {
        return EXIT_DONE;
    }
    const int code = name_program(d);
    if (code != EXIT_DONE || !kind_stays_project(d)) {
        *out = &program_translator;
        d->app_is_read = true;
        return code;
    }
    if (d->plan.source.kind != DEPLOY_FOLDER || d->request->command_count > 0) {
        command_usage(
            "%s is a Compose project: choose another %s, or replace all its services with %s",
            d->plan.input.name, ADVISE_ACTION(ADVICE_CHOOSE_NAME),
            ADVISE_SETTING("unset", "compose"));
    }
    compose_name_app(d);
    return EXIT_DONE;
}

static int choose_what_to_deploy(struct deploy *d, const struct deploy_translator **out)
{
    subdirectory_enter(d);
    const int code = choose_translator(d, out);
    if (code == EXIT_DONE) {
        advice_set_project(*out == &compose_translator);
        subdirectory_check(d);
        submodule_choice_check(d);
    }
    return code;
}

/* --- planning and rolling out --- */

/* It works without a cluster too. */
static int show_plan(struct deploy *d, const struct deploy_translator *translator)
{
    struct plan_report report = {.summary = NULL};
    const int code = translator->plan(d, &report);

    if (report.summary != NULL) {
        plan_print(d, &report);
    }
    return code;
}

static int attempt(struct deploy *d, const struct deploy_translator *translator)
{
    int code = d->app_is_read ? EXIT_DONE : deploy_read_app(d);

    d->app_is_read = false;
    if (code == EXIT_DONE && translator == &program_translator && kind_stays_project(d)) {
        return deploy_refuse(d->command, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                             "another command has just made %s a Compose project: try again",
                             d->target.name);
    }
    if (code == EXIT_DONE && d->guessed_project && d->target.live != NULL &&
        !app_service_is_project(d->target.live)) {
        return deploy_refuse(d->command, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                             "%s runs one program, which was not known at first: try again",
                             d->target.name);
    }
    if (code == EXIT_DONE) {
        subdirectory_check(d);
        submodule_choice_check(d);
    }
    code = code == EXIT_DONE ? translator->translate(d) : code;
    code = code == EXIT_DONE ? expected_check_images(d) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    deploy_choose_app_settings(d);
    code = deploy_rollout_run(&d->target);
    if (code != EXIT_INTERRUPTED && translator->corrects != NULL && translator->corrects(d)) {
        return DEPLOY_CONFLICT;
    }
    return code;
}

/* A command may fail although its rollout has succeeded, or is still running. */
static bool has_release_now(struct deploy_target *t)
{
    struct failure failure = {0};
    struct app_view view = {0};

    t->command->session.patient = false;
    const bool found = app_try_get(t->command, t->owner, t->name, &view, &failure) == FLY_OK &&
                       app_has_release(view.app);
    app_view_fini(&view);
    failure_fini(&failure);
    return found;
}

static void end_first_deploy(void *user, int code)
{
    struct deploy *d = user;
    struct deploy_target *t = &d->target;

    if (code == EXIT_DONE || t->view.app == NULL || t->live != NULL) {
        return;
    }
    const bool was_interrupted = session_resume();
    if (code != EXIT_ERROR) { /* the user wants to leave, or the cluster may be away */
        d->command->timeout_ms = d->command->timeout_given_ms = LAST_CALL_MS;
    }
    t->asks_private = request_has(d->request, "private");
    preset_record_failure(t, code);
    if (d->request->repeat != NULL && advice_has_command_line() && !has_release_now(t)) {
        repeat_print(d->command, d->request->repeat);
    }
    if (was_interrupted) {
        session_interrupt();
    }
}

int deploy_run(struct command *command, const struct deploy_request *request)
{
    struct deploy *d = deploy_create(command, request);
    const struct deploy_translator *translator = NULL;

    command->program = request->command;
    command->program_count = request->command_count;
    if (getenv(BRANCH_DEPLOY_VARIABLE) != NULL) {
        advice_set_entrance(ADVICE_BRANCH);
    }
    if (!d->inherit.only_plan && !request->only_new) {
        end_hook_set(end_first_deploy, d);
        build_log_watch(&d->target.view);
    }
    int code = open_source(d);
    code = code == EXIT_DONE ? expected_check_commit(d) : code;
    code = code == EXIT_DONE ? choose_what_to_deploy(d, &translator) : code;
    code = code == EXIT_DONE ? translator->prepare(d) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    if (d->inherit.only_plan) {
        return show_plan(d, translator);
    }
    do {
        code = attempt(d, translator);
    } while (code == DEPLOY_CONFLICT);
    return code;
}
