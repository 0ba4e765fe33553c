#include "client/deploy/driver/kind.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_calls.h"
#include "client/apps/app_service.h"
#include "client/deploy/compose/compose_translator.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/beside.h"
#include "client/source/compose/compose.h"

/* What the source is without its Compose file. */
struct detected {
    enum fly_status status;
    struct fly_error error;
    bool has_own_start;              /* it starts in a way that no Compose file precedes */
    bool is_application;             /* and not only the settings of tools */
    char application[APP_WORD_SIZE]; /* a file that may show an application; "": there is none */
    char name[FLY_NAME_SIZE];
};

static bool unsets(const struct deploy *d, const char *option)
{
    return json_object_get(d->inherit.unset, option) != NULL;
}

static bool file_declines_compose(const struct deploy *d)
{
    return d->choices.compose_files != NULL && json_array_size(d->choices.compose_files) == 0;
}

static bool keeps_file_option(const struct deploy *d)
{
    json_t *record = d->target.current != NULL ? record_read(&d->target.previous->variables) : NULL;
    const json_t *selection = json_object_get(json_object_get(record, "options"), RECORD_COMPOSE);
    const bool keeps =
        json_object_get(selection, "file") != NULL && !unsets(d, "file") &&
        json_object_get(json_object_get(selection, RECORD_FROM_FILE), "file") == NULL;

    json_decref(record);
    return keeps;
}

bool kind_stays_project(struct deploy *d)
{
    if (!app_service_is_project(d->target.live)) {
        return false;
    }
    if (file_declines_compose(d) && !keeps_file_option(d)) {
        record_set(d->inherit.unset, RECORD_COMPOSE, NULL);
    }
    return !unsets(d, RECORD_COMPOSE);
}

/* --- a stated kind --- */

static bool choose_stated_project(struct deploy *d)
{
    if (json_array_size(d->choices.compose_files) > 0 && d->plan.input.name == NULL &&
        d->choices.name[0] != '\0') {
        memcpy(d->plan.input.name_text, d->choices.name, sizeof d->choices.name);
        d->plan.input.name = d->plan.input.name_text;
        d->plan.named = true;
    }
    compose_name_app(d);
    if (compose_yields_to_command(d) && d->redeploy.record != NULL) {
        command_usage("%s is no longer a Compose project", d->plan.input.name);
    }
    return !compose_yields_to_command(d);
}

/* --- a detected kind --- */

static void detect(const struct deploy *d, struct detected *out)
{
    static struct app app;
    const char *directory = d->plan.source.path;

    app_init(&app);
    app.given_root = json_string_value(json_object_get(d->plan.options, "document-root"));
    out->status = app_find(&app, directory, &out->error);
    out->has_own_start =
        out->status == FLY_OK && app.image_need != APP_IMAGE_REQUIRED && !app.yields_to_compose;
    out->is_application =
        out->status != FLY_NOT_FOUND || app.dockerfile != NULL || app_is_evident(directory);
    if (!app_find_marker(directory, out->application) &&
        (out->status == FLY_OK || app.language != APP_NO_LANGUAGE)) {
        (void)fly_copy_string(out->application, sizeof out->application, app.why);
    }
    memcpy(out->name, app.name[0] != '\0' ? app.name : d->plan.source.name, sizeof out->name);
    app_fini(&app);
}

/* A Compose file may name another app than the one that the directory has run until now. */
static bool runs_under_other_name(struct deploy *d, const char *name)
{
    struct failure failure = {0};
    struct app_view view = {0};

    if (!d->found || request_has(d->request, "name") || name[0] == '\0' ||
        strcmp(name, d->plan.input.name) == 0) {
        return false;
    }
    const bool runs = app_try_get(d->command, "", name, &view, &failure) != FLY_OK ||
                      (view.app->current != NULL && !app_service_is_project(view.app->current));
    failure_fini(&failure);
    app_view_fini(&view);
    return runs;
}

static const char *file_options(const struct deploy *d)
{
    const char *directory = d->plan.source.path;

    return json_string_value(
        persistent_hold(compose_file_options(directory, compose_find(directory))));
}

static bool new_app_is_project(struct deploy *d, const struct detected *program)
{
    const char *file = compose_find(d->plan.source.path);
    struct fly_error error = {0};
    char directory[PATH_MAX];

    if (program->status != FLY_OK && program->status != FLY_NOT_FOUND) {
        command_usage("%s", program->error.text);
    }
    if (program->application[0] == '\0') {
        return true;
    }
    if (runs_under_other_name(d, program->name)) {
        return false;
    }
    if (!program->is_application) {
        command_say(d->command, "%s is deployed, because %s starts no app", file,
                    program->application);
        return true;
    }
    const json_t *config = compose_named_project(&error);
    if (config == NULL) {
        command_usage("%s%s", error.text,
                      program->status == FLY_OK
                          ? "; to deploy the app without this file, add `compose_files = []` at "
                            "the top of flylight.toml"
                          : "");
    }
    if (realpath(d->plan.source.path, directory) == NULL ||
        !beside_runs_application(config, directory)) {
        command_say(d->command,
                    "%s is not deployed, because it neither builds nor mounts the app beside it "
                    "(%s); to deploy its services instead, use %s",
                    file, program->application, file_options(d));
        return false;
    }
    if (program->status == FLY_OK) {
        command_say(d->command,
                    "%s is deployed, because it runs the app beside it (%s); to deploy only that "
                    "app, add `compose_files = []` at the top of flylight.toml",
                    file, program->application);
        d->alternative = persistent_hold(json_pack("{s:s}", "kind", "program"));
    }
    return true;
}

static bool choose_detected_project(struct deploy *d)
{
    struct launch_input *input = &d->plan.input;
    const bool was_named = input->name != NULL;
    struct detected program = {.status = FLY_OK};

    detect(d, &program);
    if (program.has_own_start) {
        return false;
    }
    compose_name_app(d);
    if (app_service_is_project(d->target.live) || d->request->only_new) {
        return true;
    }
    if (compose_yields_to_command(d)) {
        return false;
    }
    /* Without its command, such an app has only the Compose file. */
    const bool gives_up_program = unsets(d, "command") && program.status == FLY_NOT_FOUND;
    if ((d->target.live == NULL || gives_up_program) && new_app_is_project(d, &program)) {
        d->guessed_project = d->target.live == NULL;
        return true;
    }
    if (d->target.live != NULL && program.status == FLY_NOT_FOUND) {
        command_say(d->command,
                    "%s runs one program; to replace it with the services of %s, use %s",
                    input->name, compose_find(d->plan.source.path), file_options(d));
    }
    input->name = was_named ? input->name : NULL;
    return false;
}

bool kind_choose_project(struct deploy *d)
{
    const bool file_states_project = json_array_size(d->choices.compose_files) > 0;

    if (d->redeploy.record != NULL || json_object_get(d->compose, "file") != NULL) {
        return choose_stated_project(d);
    }
    if (file_states_project && unsets(d, RECORD_COMPOSE)) {
        command_usage(CHOICES_FILE " has compose_files, so the next deploy would be a Compose "
                                   "project again: write compose_files = [] there");
    }
    if (d->plan.source.kind != DEPLOY_FOLDER || d->request->command_count > 0 ||
        unsets(d, RECORD_COMPOSE) || file_declines_compose(d)) {
        return false;
    }
    if (file_states_project) {
        return choose_stated_project(d);
    }
    return compose_find(d->plan.source.path) != NULL && choose_detected_project(d);
}
