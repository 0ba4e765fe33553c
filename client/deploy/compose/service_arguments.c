#include "client/deploy/compose/service_arguments.h"

#include "client/cli/say.h"
#include "client/deploy/compose/values.h"
#include "client/deploy/kept/built_with.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/prepare/build_arguments.h"

static void say_all(const struct deploy *d, const json_t *notes)
{
    for (size_t i = 0; i < json_array_size(notes); i++) {
        command_note(d->command, "%s", value_text(json_array_get(notes, i)));
    }
}

static void record_name(struct deploy *d, const char *name)
{
    if (d->built == NULL) {
        d->built = persistent_hold(built_with_make(json_array()));
    }
    (void)json_array_append_new(json_object_get(d->built, "variables"), json_string(name));
}

/* Services share an image if their builds are equal, so the values go into the service's own copy
 * of its build. */
static void pass_variables(struct stack_service *service, struct deploy *d, const json_t *kept)
{
    json_t *open = json_object_get(service->stack->project.open_arguments, service->name);
    const char *name = NULL;
    const json_t *unused = NULL;

    json_object_foreach(open, name, unused)
    {
        json_t *value = json_object_get(kept, name);
        record_name(d, name);
        if (json_is_string(value)) {
            json_t *build = json_deep_copy(json_object_get(service->config, "build"));
            (void)json_object_update_recursive(
                build, persistent_hold(json_pack("{s:{s:O}}", "args", name, value)));
            (void)json_object_set_new(service->config, "build", build);
        }
    }
}

static void add_arguments(const struct stack_service *service, json_t *passed)
{
    (void)json_object_update(passed, stack_get(SERVICE_KEY(service, "build", "args")));
}

int service_arguments_take(struct stack_service *service, struct deploy *d, const char *dockerfile)
{
    const Fly__V1__AppProcess *live =
        d->target.current != NULL ? deploy_target_live(&d->target, service->name) : NULL;
    const bool needs_values =
        json_object_get(service->stack->project.open_arguments, service->name) != NULL;
    struct deploy_process process = {.program = d->target.has_preset ? d->target.previous : NULL};
    const char *name = NULL;
    json_t *value = NULL;

    if (live != NULL &&
        (needs_values || deploy_target_find_workload(&d->target, service->name) != NULL)) {
        const int code = deploy_target_load_live(&d->target, &process, live);
        if (code != EXIT_DONE) {
            return code;
        }
    }
    json_t *variables = persistent_hold(
        built_with_variables(NULL, &d->plan.input.program.variables,
                             process.program != NULL ? &process.program->variables : NULL));
    pass_variables(service, d, variables);
    json_object_foreach(stack_get(SERVICE_KEY(service, "environment")), name, value)
    {
        if (json_is_string(value) && json_object_get(variables, name) == NULL) {
            (void)json_object_set(variables, name, value);
        }
    }
    json_t *passed = persistent_hold(json_object());
    json_t *notes = persistent_hold(json_array());
    const char *file = value_text(stack_get(SERVICE_KEY(service, "build", "dockerfile")));
    add_arguments(service, passed);
    (void)json_object_update(passed, d->plan.build_args);
    build_arguments_note_unreached(
        &(struct build_arguments){
            .file = stack_format("%s: %s", service->name, file[0] != '\0' ? file : "Dockerfile"),
            .text = dockerfile,
            .passed = passed,
            .variables = variables,
            .is_service = true},
        notes);
    say_all(d, notes);
    return EXIT_DONE;
}

void service_arguments_say_dropped(const struct stack *stack, const struct deploy *d)
{
    json_t *passed = persistent_hold(json_object());
    json_t *notes = persistent_hold(json_array());

    for (size_t i = 0; i < stack->count; i++) {
        add_arguments(&stack->services[i], passed);
    }
    (void)json_object_update(passed, d->plan.build_args);
    build_arguments_note_dropped(d, passed, notes);
    say_all(d, notes);
}
