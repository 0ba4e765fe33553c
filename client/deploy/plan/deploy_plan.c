#include "client/deploy/plan/deploy_plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/note_folds.h"
#include "client/deploy/builder/local_files.h"
#include "client/deploy/deploy_target.h"
#include "client/deploy/kept/file_settings.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/plan/app_image.h"
#include "client/deploy/plan/cron.h"
#include "client/lib/advice.h"
#include "client/lib/scratch.h"
#include "client/source/detect/python_serving.h"
#include "client/source/detect/setup_notes.h"
#include "client/worker/foreign_source.h"
#include "proto/base/check.h"
#include "proto/model/cause.h"

enum { LIKELY_WORKER_MS = 10000 };

/* The words after --, as a shell reads them. */
static void take_words(struct deploy_plan *plan)
{
    struct app *app = &plan->app;

    if (!fly_copy_string(app->start, sizeof app->start, app->command)) {
        command_usage("the command after -- is %zu bytes; the limit is %zu", strlen(app->command),
                      sizeof app->start - 1);
    }
    app->kind = APP_PROGRAM;
    app->build[0] = '\0';
    app_set_basis(app, APP_BY_OTHER, "the command line");
}

void deploy_plan_detect(struct deploy_plan *plan)
{
    const json_t *words = json_object_get(plan->options, "command");
    const char *root = json_string_value(json_object_get(plan->options, "document-root"));

    free((char *)(uintptr_t)plan->app.command);
    app_fini(&plan->app);
    app_init(&plan->app);
    plan->app.command = words != NULL ? record_shell_text(words) : NULL;
    plan->app.given_root = root;
    if (plan->source.kind == DEPLOY_IMAGE) {
        if (root != NULL) {
            command_usage("--document-root requires a directory; use %s to remove the value from "
                          "an earlier deploy",
                          ADVISE_SETTING("unset", "document-root"));
        }
        plan->app.kind = APP_IMAGE;
        (void)fly_copy_string(plan->app.image, sizeof plan->app.image, plan->source.path);
        app_set_basis(&plan->app, APP_BY_OTHER, "the command line");
        return;
    }
    enum fly_status status = app_find(&plan->app, plan->source.path, &plan->undetected);
    if (status == FLY_OK && json_object_size(plan->app.processes) > 0) {
        json_t *others = json_incref(plan->app.processes);
        app_fini(&plan->app);
        app_init(&plan->app);
        plan->app.others = others;
        plan->app.given_root = root;
        status = app_find(&plan->app, plan->source.path, &plan->undetected);
        plan->app.others = NULL;
        json_decref(others);
    }
    if (status != FLY_OK && status != FLY_NOT_FOUND) {
        command_usage("%s", plan->undetected.text);
    }
}

/* A new app with a command and a name of its own may be another app's worker. Unless the files
 * declare it as one, the rollout finds that out. */
static void guess_worker(struct deploy_plan *plan)
{
    const struct app *app = &plan->app;

    if (app->command == NULL || app->worker || json_object_get(plan->options, "worker") != NULL ||
        json_object_get(plan->options, "port") != NULL ||
        json_object_get(plan->options, "health") != NULL ||
        plan->input.program.workload.sleep_ms != 0) {
        return;
    }
    if (strstr(app->process, "worker") != NULL) {
        record_set(plan->options, "worker", NULL);
    } else if (app->process[0] != '\0' ||
               (plan->renamed && strstr(plan->input.name, "worker") != NULL)) {
        plan->worker_after_ms = LIKELY_WORKER_MS;
    } else if (plan->renamed && app->kind != APP_UNKNOWN && strcmp(app->start, app->command) != 0) {
        plan->worker_after_ms = DEPLOY_START_MS;
    }
}

/* What nobody said, by what the files say, and else by what most apps want. */
static void fill(struct deploy_plan *plan)
{
    struct launch_input *input = &plan->input;
    const struct app *app = &plan->app;
    Fly__V1__Workload *workload = &input->program.workload;

    if (input->region[0] == '\0') {
        char any[] = "any";
        command_region_list(any, input->region);
    }
    deploy_size_fill(plan);
    plan->any_count = input->count == 0 && app->count == 0;
    input->count = input->count != 0 ? input->count : app->count != 0 ? app->count : 1;
    plan->any_port = workload->port == 0 && app->port == 0 && app->kind != APP_SITE;
    const bool image = (app->kind == APP_IMAGE || app->kind == APP_BUILD) && !app->generated;
    if (!app->worker) {
        workload->port = workload->port != 0 ? workload->port
                         : app->port != 0    ? app->port
                         : image             ? 0 /* it may say so itself */
                                             : APP_PORT;
        const uint32_t target = publishing_first_target(workload);
        plan->input.program.port_else = target != 0 ? target : APP_PORT;
    }
    if (workload->health[0] == '\0' && app->health[0] != '/' && app->raw_port &&
        app->port == workload->port && !app->worker) {
        workload->health = (char *)(uintptr_t) "tcp";
    }
    if (workload->health[0] == '\0' && !app->worker) {
        /* where nobody said where it listens, that is found */
        workload->health = app->health[0] == '/' ? (char *)(uintptr_t)app->health
                           : plan->any_port      ? (char *)(uintptr_t) "any"
                                                 : workload->health;
    }
}

size_t deploy_plan_split(const char *start, char **words)
{
    char *copy = memcpy(deploy_allocate(strlen(start) + 1), start, strlen(start));
    size_t count = 0;

    if (strpbrk(start, "'\"\\$`&|;<>(){}*?\n") != NULL) {
        words[count++] = (char *)(uintptr_t) "sh";
        words[count++] = (char *)(uintptr_t) "-c";
        words[count++] = copy;
        return count;
    }
    for (char *at = copy + strspn(copy, " \t"); *at != '\0';) {
        char *end = at + strcspn(at, " \t");
        if (count == WORKLOAD_WORDS_MAX) {
            command_usage("a command is limited to %d arguments", WORKLOAD_WORDS_MAX);
        }
        words[count++] = at;
        at = end + strspn(end, " \t");
        *end = '\0';
    }
    return count;
}

size_t deploy_plan_image_words(const struct app *app, const char *start, char **words)
{
    if (!app->generated) {
        return deploy_plan_split(start, words);
    }
    words[0] = (char *)(uintptr_t)APP_IMAGE_SHELL;
    words[1] = (char *)(uintptr_t) "-c";
    words[2] = deploy_allocate(APP_SCRIPT_SIZE);
    app_image_script(app, start, words[2]);
    return 3;
}

/* A user's apps may all call theirs "data": each has its own. */
void deploy_plan_mount(struct deploy_plan *plan)
{
    const json_t *mount = NULL;
    size_t i = 0;

    json_array_foreach(plan->app.mounts, i, mount)
    {
        char *text = NULL;
        FLY_CHECK(asprintf(&text, "%s-%s", plan->input.name, json_string_value(mount)) > 0);
        vm_volumes_take(&plan->input.program.volumes, text); /* it keeps the text */
    }
}

void deploy_plan_take_variables(struct deploy_plan *plan, const struct command *command)
{
    file_settings_take_variables(&plan->app, &plan->input.program.variables, command);
    deploy_cron_take(&plan->app, &plan->input.program.variables);
}

/* The program as `launch` would have it. */
struct fly_bytes deploy_plan_pack(struct deploy_plan *plan, struct command *command)
{
    static char *words[] = {"sh", "-c", NULL, NULL};
    static char *image_words[WORKLOAD_WORDS_MAX + 1];
    static char site[SCRATCH_PATH_SIZE];
    struct program *program = &plan->input.program;
    struct app *app = &plan->app;

    if (app->kind == APP_BUILD) {
        program->image_from = app_image_build(plan, command);
    } else if (app->kind == APP_IMAGE) {
        program->image_from = app->image;
    } else {
        (void)snprintf(site, sizeof site, "%s/%s", plan->source.path, app->site);
        program->dir.path = app->kind == APP_SITE && !app_has_steps(app) ? site : plan->source.path;
        program->dir.without = local_files_list(app, plan->source.path);
        program->dir.context = &plan->source.context;
    }
    if (app->kind == APP_BUILD && app->generated) {
        command->program = image_words;
        command->program_count = deploy_plan_image_words(app, app->start, image_words);
    } else if (program->image_from != NULL && app->start[0] != '\0' &&
               command->program_count == 0) {
        command->program = image_words;
        command->program_count = deploy_plan_split(app->start, image_words);
    }
    if (app->kind == APP_PROGRAM || app_has_steps(app)) { /* a site loses it after its build */
        app_script(app, true, plan->script);
        words[2] = plan->script;
        command->program = words;
        command->program_count = 3;
    }
    program->health.file = app->worker ? NULL : &app->check;
    program->health.ignore_image =
        app->worker && (command->program_count > 0 || program->entrypoint != NULL);
    program->given = true;
    program->arch = plan->input.arch;
    return program_pack(program, command);
}

void deploy_plan_find_source(struct deploy_plan *plan, struct command *command)
{
    const char *word = plan->word != NULL ? plan->word : ".";

    if (plan->trust != REQUEST_OWN_SOURCE) {
        deploy_source_given(&plan->source, word,
                            plan->trust == REQUEST_UNTRUSTED_IMAGE ? DEPLOY_IMAGE : DEPLOY_FOLDER);
    } else if (plan->isolated) {
        deploy_source_isolated(&plan->source, command, word, plan->branch);
    } else {
        deploy_source_find(&plan->source, word, plan->branch);
    }
    plan->source.top = plan->source.path;
}

void deploy_plan_make(struct deploy_plan *plan)
{
    deploy_plan_detect(plan);
    if (plan->isolated) {
        foreign_source_check_isolated(&plan->app, plan->source.path);
    } else if (plan->source.is_copy) {
        foreign_source_check_clone(&plan->app, plan->source.path);
    }
    struct launch_input *input = &plan->input;
    const char *name = plan->app.name[0] != '\0' ? plan->app.name : plan->source.name;
    plan->named = input->name != NULL || plan->app.name[0] != '\0';
    plan->renamed = input->name != NULL && name[0] != '\0' && strcmp(input->name, name) != 0;
    if (input->name == NULL && name[0] == '\0') {
        command_usage_because(CAUSE(NEEDS_NAME),
                              "the app needs a name: give one in the request, or in flylight.toml");
    }
    if (input->name == NULL) {
        (void)fly_copy_string(input->name_text, sizeof input->name_text, name);
        input->name = input->name_text;
    }
}

void deploy_plan_finish(struct deploy_plan *plan, struct command *command, bool first)
{
    struct app *app = &plan->app;
    const bool image = app->kind == APP_IMAGE || app->kind == APP_BUILD;

    publishing_apply(plan->options, app, &plan->input.program.workload);
    if (first) {
        guess_worker(plan);
    }
    if (first && publishing_port_is_unknown(plan->options, app, &plan->input.program.workload)) {
        plan->worker_after_ms = image ? DEPLOY_START_MS : LIKELY_WORKER_MS;
    }
    if (app->command != NULL && !image) { /* with an image it replaces the CMD */
        take_words(plan);
    }
    if (app->kind == APP_UNKNOWN) {
        if (app->dockerfile != NULL && !command->json) {
            (void)fprintf(stderr, "# A Dockerfile to start from:\n%s\n", app->dockerfile);
        }
        command_usage("%s", plan->undetected.text);
    }
    if (!image && plan->input.program.entrypoint != NULL) {
        command_usage(
            "--entrypoint requires an image; use %s to remove the value from an earlier deploy",
            ADVISE_SETTING("unset", "entrypoint"));
    }
    if (json_object_get(plan->options, "worker") != NULL) {
        if (app->kind == APP_SITE) {
            command_usage("a static site cannot be a worker: give %s",
                          ADVISE_SETTING("command", NULL));
        }
        app->worker = true;
    }
    if (plan->source.kind != DEPLOY_IMAGE) {
        app_note_other_files(app, plan->source.path);
    }
    python_supply_django(app, plan->source.path);
    python_write_collectstatic(app);
    if (first) {
        setup_notes_add(app, plan->source.path);
    }
    if (first && (app->kind == APP_PROGRAM || app->kind == APP_BUILD)) {
        python_note_django_hosts(app, plan->source.path);
        python_note_threads(app, plan->source.path);
    }
    file_settings_note_overrides(app, plan->options, &plan->input);
    file_settings_take_scalars(app, plan->options, &plan->input);
    if (plan->input.program.workload.sleep_ms != 0 &&
        json_object_get(plan->options, "worker") != NULL) {
        command_usage("--sleep needs a port: no connection would wake a worker");
    }
    const struct runtime_inputs inputs = {
        app,
        &plan->source,
        &plan->input,
        json_string_value(json_object_get(plan->options, "runtime")),
        plan->isolated,
        &plan->builder};
    runtime_choose(&plan->runtime, &inputs, command);
    fill(plan);
    deploy_source_survey(&plan->source, app, plan->options, plan->build_args,
                         local_files_list(app, plan->source.path), &plan->input.program.variables);
    runtime_generate(&plan->runtime, &inputs);
    note_folds_say(app->folds, app->notes, command);
}
