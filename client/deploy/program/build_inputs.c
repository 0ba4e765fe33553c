#include "client/deploy/program/build_inputs.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/say.h"
#include "client/deploy/kept/built_with.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/prepare/build_arguments.h"
#include "client/source/detect/laravel.h"
#include "client/source/dockerfile/build.h"

static bool has_own_dockerfile(const struct app *app)
{
    return app_has_dockerfile(app) && !app->generated;
}

/* By argument, the name of its variable. */
static json_t *variable_arguments(const struct app *app)
{
    return json_object_get(json_object_get(app->build_settings, "variables"), "value");
}

static void pass_variables(struct deploy *d, const json_t *variables, json_t *notes)
{
    const struct app *app = &d->plan.app;
    const char *place = json_string_value(
        json_object_get(json_object_get(app->build_settings, "variables"), "place"));
    const char *argument = NULL;
    const json_t *name = NULL;

    json_object_foreach(variable_arguments(app), argument, name)
    {
        json_t *value = json_object_get(variables, json_string_value(name));
        if (!has_own_dockerfile(app)) {
            (void)json_array_append_new(
                notes, json_sprintf("%s: build.args.%s is ignored: the app is not built from a "
                                    "Dockerfile",
                                    place, argument));
        } else if (json_object_get(d->plan.build_args, argument) != NULL) {
            continue;
        } else if (json_is_null(value)) {
            command_usage("%s: build.args.%.64s: %.64s is a secret, and a build gets no secrets, "
                          "because its image and its log can show them",
                          place, argument, json_string_value(name));
        } else if (value == NULL) {
            (void)json_array_append_new(
                notes, json_sprintf("warning: %s: the app has no variable %s, so ARG %s keeps the "
                                    "Dockerfile's default",
                                    place, json_string_value(name), argument));
        } else {
            (void)json_object_set(d->plan.source.build_args, argument, value);
        }
    }
}

static void note_dockerfile(const struct deploy *d, const json_t *variables, json_t *notes)
{
    const struct deploy_source *source = &d->plan.source;
    struct fly_error ignored = {0}; /* the build reports it */
    char *text = dockerfile_read(
        &(struct dockerfile_build){.context = source->path, .file = source->context.dockerfile},
        &ignored);

    build_arguments_note_unreached(&(struct build_arguments){.file = d->plan.app.build,
                                                             .text = text,
                                                             .passed = source->build_args,
                                                             .variables = variables},
                                   notes);
    free(text);
}

static void note_laravel_key(const struct deploy *d, const json_t *variables, json_t *notes)
{
    const struct context *context = &d->plan.source.context;
    const json_t *key = json_object_get(variables, "APP_KEY");

    if (!d->plan.app.generated || json_is_null(key) || json_string_length(key) > 0 ||
        !laravel_is_project(context->root)) {
        return;
    }
    if (json_object_get(context->withheld, ".env") != NULL ||
        ignore_excludes(&context->ignore, ".env") || !laravel_env_has_key(context->root)) {
        (void)json_array_append_new(
            notes,
            json_string("warning: Laravel needs APP_KEY, which the app lacks: add it to the "
                        "app's secrets, as `echo base64:$(openssl rand -base64 32)` prints it"));
    }
}

void build_inputs_take_arguments(struct deploy *d)
{
    const json_t *variables = build_arguments_list_variables(d);
    json_t *notes = persistent_hold(json_array());

    pass_variables(d, variables, notes);
    note_laravel_key(d, variables, notes);
    if (has_own_dockerfile(&d->plan.app)) {
        note_dockerfile(d, variables, notes);
        build_arguments_note_dropped(d, d->plan.source.build_args, notes);
    }
    for (size_t i = 0; i < json_array_size(notes); i++) {
        command_note(d->command, "%s", json_string_value(json_array_get(notes, i)));
    }
    (void)json_array_extend(d->plan.app.notes, notes);
}

/* See built_with.h. */
static json_t *find_scope(const struct app *app, bool builds_files)
{
    const char *argument = NULL;
    json_t *name = NULL;

    if (app->generated) {
        return json_string(BUILT_ALL);
    }
    if (!has_own_dockerfile(app) && builds_files) {
        const bool runs_own_code = app->build_npm[0] != '\0' || app->installs_own;
        return json_string(runs_own_code ? BUILT_ALL : BUILT_PACKAGES);
    }
    json_t *names = json_array();
    json_object_foreach(has_own_dockerfile(app) ? variable_arguments(app) : NULL, argument, name)
    {
        (void)json_array_append(names, name);
    }
    return names;
}

void build_inputs_record(struct deploy *d, bool builds_files)
{
    const struct deploy_plan *plan = &d->plan;
    json_t *scope = find_scope(&plan->app, builds_files);

    d->built = NULL;
    if (!builds_files && json_is_array(scope) && json_array_size(scope) == 0) {
        json_decref(scope);
        return;
    }
    d->built = persistent_hold(built_with_make(scope));
    if (builds_files) {
        json_t *variables = built_with_variables(NULL, &plan->input.program.variables, NULL);
        const char *salt =
            built_with_add_digest(d->built, variables, plan->source.build_args, d->inherit.record);
        if (salt != NULL) {
            deploy_release_mix(&d->target.of, salt, strlen(salt));
        }
        json_decref(variables);
    }
}
