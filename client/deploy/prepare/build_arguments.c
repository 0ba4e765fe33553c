#include "client/deploy/prepare/build_arguments.h"

#include "client/deploy/kept/built_with.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/lib/advice.h"
#include "client/source/dockerfile/arguments.h"

static json_t *describe_unreached(const struct build_arguments *build, const char *name, int line)
{
    if (json_is_null(json_object_get(build->variables, name))) {
        return json_sprintf("%s:%d: ARG %s does not get the secret of that name: a build gets no "
                            "secrets",
                            build->file, line, name);
    }
    if (build->is_service) {
        return json_sprintf("%s:%d: ARG %s does not get the service's variable of that name: list "
                            "it under build.args, where a name without a value takes the variable "
                            "from `flyrpc env set`",
                            build->file, line, name);
    }
    return json_sprintf("%s:%d: ARG %s does not get the app's variable of that name: add `%s = { "
                        "variable = \"%s\" }` under [build.args] in flylight.toml",
                        build->file, line, name, name, name);
}

void build_arguments_note_unreached(const struct build_arguments *build, json_t *notes)
{
    json_t *declared = dockerfile_list_arguments(build->text != NULL ? build->text : "");
    const char *name = NULL;
    const json_t *line = NULL;

    json_object_foreach(declared, name, line)
    {
        const json_t *variable = json_object_get(build->variables, name);
        const json_t *argument = json_object_get(build->passed, name);
        /* Compose makes an empty argument of a reference that has no value. */
        const bool is_empty = build->is_service && json_is_string(argument) &&
                              json_string_length(argument) == 0 && !json_equal(argument, variable);
        if (variable != NULL && (argument == NULL || is_empty)) {
            (void)json_array_append_new(
                notes, describe_unreached(build, name, (int)json_integer_value(line)));
        }
    }
    json_decref(declared);
}

void build_arguments_note_dropped(const struct deploy *d, const json_t *passed, json_t *notes)
{
    if (d->target.current == NULL) {
        return;
    }
    json_t *record = record_read(&d->target.previous->variables);
    const json_t *names = json_object_get(record, "build_args");
    /* These promise the same build, and nobody may be reading their warnings. */
    const bool is_repetition = d->redeploy.version != NULL || advice_is_for_branch();

    for (size_t i = 0; json_is_string(json_array_get(names, i)); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (json_object_get(passed, name) == NULL && is_repetition && !d->inherit.only_plan) {
            command_usage("release %u was built with the argument %s, whose value is not kept: set "
                          "it under build.args in the app's files, or deploy once with flyrpc "
                          "without it",
                          d->target.current->number, name);
        }
        if (json_object_get(passed, name) == NULL) {
            (void)json_array_append_new(
                notes, json_sprintf("warning: this deploy drops the build argument %s of release "
                                    "%u, so the Dockerfile's default applies; build.args in the "
                                    "app's files keeps an argument",
                                    name, d->target.current->number));
        }
    }
    json_decref(record);
}

json_t *build_arguments_list_variables(const struct deploy *d)
{
    json_t *variables = built_with_variables(
        d->plan.app.env, &d->plan.input.program.variables,
        deploy_target_inherits(&d->target) ? &d->target.previous->variables : NULL);

    for (size_t i = 0; i < d->secret_count; i++) { /* a plan has not taken them */
        (void)json_object_setn_new(variables, d->secrets[i], strcspn(d->secrets[i], "="),
                                   json_null());
    }
    return persistent_hold(variables);
}
