#include "client/deploy/compose/secrets.h"

#include <string.h>

#include "client/deploy/compose/values.h"
#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/input/template.h"
#include "client/lib/output/shape_summary.h"
#include "proto/base/check.h"
#include "proto/model/container/env_names.h"
#include "proto/model/mounts.h"

/* Beyond this size, a service stores only the templates that a secret fills now. */
enum { TEMPLATES_BYTES_MAX = 16 << 10 };
enum { FROM_IMAGE_BYTES_MAX = 2 << 10 };

struct stack_secrets {
    bool was_read;
    uint64_t revision; /* of the app when it was read */
    struct service_secrets before;
    struct secrets_process live[DEPLOY_PROCESSES_MAX];
    /* secrets_choose sets these; the arrays are in the order of the services. */
    struct service_secrets after;
    struct secrets_process processes[DEPLOY_PROCESSES_MAX];
    json_t *records[DEPLOY_PROCESSES_MAX];
};

/* One service while its templates are collected. */
struct filling {
    struct stack_service *service;
    json_t *variables; /* see persistent_to_json */
    json_t *secrets;   /* values by name */
    json_t *record;    /* see filled.h */
    size_t bytes;
};

static const char *const file_sections[] = {"secrets", "configs"};

static json_t *find_in(json_t *value, struct stack_key key)
{
    for (size_t i = 0; i < STACK_DEPTH_MAX && key.path[i] != NULL; i++) {
        value = json_object_get(value, key.path[i]);
    }
    return value;
}

static json_t *template_at(struct stack_key key)
{
    return find_in(key.stack->project.templates, key);
}

static json_t *member_of(json_t *record, const char *key)
{
    if (json_object_get(record, key) == NULL) {
        (void)json_object_set_new(record, key, json_object());
    }
    return json_object_get(record, key);
}

/* The secrets of --secret. A plan reads no values. */
static json_t *given_secrets(const struct deploy *d)
{
    json_t *given = persistent_to_json(&d->plan.input.program.variables);

    for (size_t i = 0; d->inherit.only_plan && i < d->secret_count; i++) {
        (void)json_object_setn_new(given, d->secrets[i], strcspn(d->secrets[i], "="),
                                   json_pack("[s,b]", "<secret>", true));
    }
    return given;
}

static json_t *secrets_in(json_t *variables, bool masked)
{
    json_t *secrets = persistent_hold(json_object());
    const char *name = NULL;
    const json_t *variable = NULL;

    json_object_foreach(variables, name, variable)
    {
        if (json_is_true(json_array_get(variable, 1))) {
            (void)json_object_set_new(secrets, name,
                                      masked ? json_sprintf("<secret %s>", name)
                                             : json_incref(json_array_get(variable, 0)));
        }
    }
    return secrets;
}

int secrets_read(struct stack *stack, struct deploy *d)
{
    struct deploy_target *t = &d->target;
    const uint64_t revision = t->current != NULL && t->view.app != NULL ? t->view.app->revision : 0;

    if (stack->secrets == NULL) {
        stack->secrets = deploy_allocate(sizeof *stack->secrets);
    }
    struct stack_secrets *s = stack->secrets;
    int code = EXIT_DONE;
    if (!s->was_read || revision == 0 || s->revision != revision) {
        code = deploy_target_read_secrets(t, &s->before, s->live);
    }
    s->was_read = code == EXIT_DONE;
    s->revision = revision;
    stack->secret_names = service_secrets_names(&s->before);
    (void)json_object_update(stack->secret_names, given_secrets(d));
    return code;
}

/* --- findings --- */

/* Reports what the references of one value get. Returns whether a secret fills any of them. */
static bool check_references(const struct filling *f, struct stack_key key, json_t *seen)
{
    const char *app = key.stack->app;
    const char *name = NULL;
    const json_t *value = NULL;
    bool fills = false;

    json_object_foreach(seen, name, value)
    {
        const json_int_t kind = json_integer_value(value);
        const bool has = json_object_get(f->secrets, name) != NULL;
        if (has && kind == TEMPLATE_VALUE) {
            stack_add_finding(key.stack->notes,
                              stack_format("the secret %s fills ${%s}, so the value in .env or in "
                                           "your environment has no effect there",
                                           name, name));
        } else if (!has && json_object_get(key.stack->secret_names, name) != NULL) {
            (kind == TEMPLATE_REQUIRED ? stack_miss : stack_note)(
                key,
                "%s %s: the secret of this name belongs to another service; `flyrpc secrets set "
                "%s %s` sets it for all",
                name,
                kind == TEMPLATE_REQUIRED  ? "is required"
                : kind == TEMPLATE_AWAITED ? "is not set, so it is empty"
                                           : "is not filled with a secret",
                app, name);
        } else if (kind == TEMPLATE_SKIPPED) {
            (void)json_object_set_new(member_of(f->record, "later"), name, json_true());
        }
        fills = fills || has;
    }
    return fills;
}

/* Returns whether a secret or a variable of `flyrpc env` replaces the file's value. */
static bool check_override(const struct filling *f, const char *name)
{
    const struct stack_key key = SERVICE_KEY(f->service, "environment", name);
    const json_t *kept = json_object_get(f->variables, name);
    const bool secret = json_is_true(json_array_get(kept, 1));
    const char *value = value_text(stack_get(key));
    const char *template = json_string_value(template_at(key));

    if (kept != NULL && strcmp(value, value_text(json_array_get(kept, 0))) != 0 &&
        (value[0] != '\0' || (!secret && template != NULL && !template_is_empty(template)))) {
        stack_note(key, "has no effect: the %s takes precedence",
                   secret ? "secret of this name" : "value from `flyrpc env set`");
        (void)shape_summary_add(
            key.stack->ignored,
            (struct summary_entry){SUMMARY_IGNORED, "variable", f->service->name, name,
                                   .text = NULL},
            "%s does not get the file's value of %s, because %s takes precedence", f->service->name,
            name, secret ? "the secret" : "the value from `flyrpc env set`");
    }
    return kept != NULL;
}

/* --- templates --- */

static void add_template(struct filling *f, struct stack_key key, json_t *template,
                         const char *section, const char *place, bool checks)
{
    const char *text = json_string_value(template);

    if (!template_has_references(text)) {
        return;
    }
    json_t *seen = persistent_hold(json_object());
    json_decref(template_fill(text, f->secrets, seen));
    const bool fills = checks && check_references(f, key, seen);
    f->bytes += strlen(text) + strlen(place);
    if (fills || f->bytes <= TEMPLATES_BYTES_MAX) {
        (void)json_object_set(member_of(f->record, section), place, template);
    } else {
        (void)json_object_update(member_of(f->record, "later"), seen);
    }
}

/* The list under `key` is the beginning or the end of `count` arguments. */
static void add_words(struct filling *f, struct stack_key key, const char *section, size_t count,
                      bool at_end)
{
    const json_t *words = template_at(key);
    const size_t size = json_array_size(words);

    for (size_t i = 0; i < size; i++) {
        if (at_end ? size - i <= count : i < count) {
            add_template(f, key, json_array_get(words, i), section,
                         stack_format("%zu", at_end ? count - (size - i) : i), true);
        }
    }
}

static void add_settings(struct filling *f)
{
    const struct stack_service *service = f->service;
    const Fly__V1__Workload *w = stack_workload(service);
    const json_t *entrypoint = stack_get(SERVICE_KEY(service, "entrypoint"));
    const char *name = NULL;
    json_t *template = NULL;

    json_object_foreach(template_at(SERVICE_KEY(service, "environment")), name, template)
    {
        add_template(f, SERVICE_KEY(service, "environment", name), template, "environment", name,
                     !check_override(f, name));
    }
    if (json_array_size(entrypoint) != 1 || value_text(json_array_get(entrypoint, 0))[0] != '\0') {
        add_words(f, SERVICE_KEY(service, "entrypoint"), "command", w->n_command, false);
    }
    add_words(f, SERVICE_KEY(service, "command"), "command", w->n_command, true);
    if (w->check != NULL && w->check->n_command > 0) {
        /* The first item of a test is its kind, and no argument. */
        const struct stack_key test = SERVICE_KEY(service, "healthcheck", "test");
        const json_t *words = template_at(test);
        for (size_t i = 1; i < json_array_size(words); i++) {
            add_template(f, test, json_array_get(words, i), "health",
                         stack_format("%zu", w->check->n_command + i - json_array_size(words)),
                         true);
        }
    }
}

static void fill_file(const struct filling *f, const char *section, struct stack_source *source)
{
    const struct stack_key key = STACK_KEY(f->service->stack, section, source->shown, "content");
    const char *template = json_string_value(template_at(key));
    char name[VOLUME_NAME_SIZE];

    volume_name_from(stack_format("%s/%s", section, source->shown), name);
    if (source->part.content == NULL || strcmp(name, source->part.name) != 0 ||
        !template_has_references(template)) {
        return;
    }
    json_t *seen = persistent_hold(json_object());
    const json_t *content = persistent_hold(template_fill(template, f->secrets, seen));
    if (check_references(f, SERVICE_KEY(f->service, section), seen)) {
        source->part.content = json_string_value(content);
    }
    (void)json_object_update(member_of(f->record, "files"), seen);
}

/* --- choosing --- */

static const char *identify_image(const struct stack_service *service)
{
    const json_t *build = stack_get(SERVICE_KEY(service, "build"));

    if (build == NULL) {
        return service_secrets_image(value_member(service->config, "image"));
    }
    return stack_format("build %s %s %s", value_member(build, "context"),
                        value_member(build, "dockerfile"), value_member(build, "target"));
}

static void refuse_erasure(const json_t *kept, const Fly__V1__Variable *given)
{
    Fly__V1__Variable old = FLY__V1__VARIABLE__INIT;

    if (kept != NULL && given != NULL) {
        old.value = (char *)(uintptr_t)value_text(json_array_get(kept, 0));
        old.secret = json_is_true(json_array_get(kept, 1));
        variables_refuse_erasure(&old, given);
    }
}

static void take_given(struct stack *stack, const struct deploy *d)
{
    json_t *given = given_secrets(d);
    struct stack_secrets *s = stack->secrets;
    const char *name = NULL;
    json_t *variable = NULL;

    json_object_foreach(given, name, variable)
    {
        const bool was_own = json_object_get(s->after.own, name) != NULL;
        if (service_secrets_share(&s->after, name) || was_own) {
            stack_add_finding(stack->notes,
                              stack_format("--secret %s applies to all services, and replaces the "
                                           "values that were set for single services",
                                           name));
        }
        for (size_t i = 0; i < stack->count; i++) {
            refuse_erasure(json_object_get(s->processes[i].variables, name),
                           variables_get(&d->plan.input.program.variables, name));
            (void)json_object_set(s->processes[i].variables, name, variable);
        }
    }
}

/* The names of the variables that only the image sets, with a space on both sides of each. */
static const char *list_from_image(const struct stack_service *service)
{
    const struct variables *all = &service->process.program->variables;
    const char *names = " ";

    for (size_t i = 0; i < all->count && strlen(names) <= FROM_IMAGE_BYTES_MAX; i++) {
        if (stack_get(SERVICE_KEY(service, "environment", all->list[i]->name)) == NULL) {
            names = stack_format("%s%s ", names, all->list[i]->name);
        }
    }
    return strlen(names) <= FROM_IMAGE_BYTES_MAX ? names : NULL;
}

static json_t *make_record(struct stack_service *service, const struct secrets_process *p)
{
    struct filling f = {.service = service,
                        .variables = p->variables,
                        .secrets = secrets_in(p->variables, false),
                        .record = persistent_hold(json_object())};

    add_settings(&f);
    for (size_t i = 0; i < service->source_count; i++) {
        for (size_t k = 0; k < FLY_ARRAY_COUNT(file_sections); k++) {
            fill_file(&f, file_sections[k], &service->sources[i]);
        }
    }
    if (service == &service->stack->services[0]) {
        (void)json_object_update(member_of(f.record, "later"), service->stack->project.split);
    }
    if (service->image != NULL &&
        strcmp(service_secrets_image(service->image->name), p->image) != 0) {
        (void)json_object_set_new(f.record, "image", json_string(p->image));
    }
    if (service->image != NULL) {
        (void)json_object_set_new(f.record, FILLED_FROM_IMAGE,
                                  json_string(list_from_image(service)));
    }
    return f.record;
}

void secrets_choose(struct stack *stack, const struct deploy *d)
{
    struct stack_secrets *s = stack->secrets;
    const struct deploy_target *t = &d->target;
    const struct secrets_change change = {.app = stack->app,
                                          .processes = s->processes,
                                          .count = stack->count,
                                          .inactive = stack->project.inactive,
                                          .notes = stack->notes};

    if (t->live != NULL && t->current == NULL) {
        stack_add_finding(stack->notes,
                          stack_format("warning: no host stores release %u any more, so its "
                                       "secrets and environment variables are not kept",
                                       t->live->number));
    }
    for (size_t i = 0; i < stack->count; i++) {
        const struct stack_service *service = &stack->services[i];
        s->processes[i] = (struct secrets_process){.name = service->name,
                                                   .program = service->process.program,
                                                   .image = identify_image(service)};
    }
    s->after = service_secrets_copy(&s->before);
    service_secrets_assign(&s->after, &change);
    take_given(stack, d);
    for (size_t i = 0; i < stack->count; i++) {
        s->records[i] = make_record(&stack->services[i], &s->processes[i]);
    }
}

/* --- giving --- */

/* Notes that the service has run to completion. Returns whether its templates have changed. */
static bool compare_with_live(const struct stack_secrets *s, const struct deploy_target *t,
                              const struct secrets_process *p)
{
    const bool project = t->current != NULL && app_service_is_project(t->live);
    json_t *now = filled_read(&p->program->variables);

    for (size_t i = 0; project && i < t->live->n_processes; i++) {
        if (strcmp(t->live->processes[i]->name, p->name) != 0) {
            continue;
        }
        json_t *before = filled_read(&s->live[i].program->variables);
        const json_int_t ends = json_integer_value(json_object_get(before, "ends"));
        (void)json_object_del(before, "ends");
        (void)json_object_del(before, "image");
        (void)json_object_del(before, FILLED_FROM_IMAGE);
        json_t *templates = persistent_hold(json_copy(now));
        (void)json_object_del(templates, "image");
        (void)json_object_del(templates, FILLED_FROM_IMAGE);
        if (t->live->processes[i]->completed) {
            (void)json_object_set_new(now, "ends", json_integer(ends > 0 ? ends : t->live->number));
            filled_write(&p->program->variables, now);
        }
        return !json_equal(before, templates);
    }
    return false;
}

void secrets_give(const struct stack *stack, struct deploy *d)
{
    const struct stack_secrets *s = stack->secrets;
    struct deploy_target *t = &d->target;
    bool changes = false;

    for (size_t i = 0; i < stack->count; i++) {
        struct program *program = s->processes[i].program;
        persistent_from_json(&program->variables, s->processes[i].variables);
        filled_write(&program->variables, s->records[i]);
        (void)filled_apply(program);
        changes = compare_with_live(s, t, &s->processes[i]) || changes;
    }
    changes = service_secrets_write(&s->after, s->processes, stack->count) || changes;
    t->record_changes = t->record_changes || changes;
    t->secrets_change = t->secrets_change || d->secret_count > 0;
}

/* --- plans --- */

static void mask_words(struct stack_key key, const json_t *masks)
{
    json_t *words = stack_get(key);
    const json_t *templates = template_at(key);

    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *template = json_string_value(json_array_get(templates, i));
        if (template_has_references(template)) {
            (void)json_array_set_new(words, i, template_fill(template, masks, NULL));
        }
    }
}

static void mask_member(json_t *object, const char *name, const json_t *template,
                        const json_t *masks)
{
    if (json_object_get(object, name) != NULL &&
        template_has_references(json_string_value(template))) {
        (void)json_object_set_new(object, name,
                                  template_fill(json_string_value(template), masks, NULL));
    }
}

void secrets_mask(struct stack *stack)
{
    json_t *all = persistent_hold(json_object());
    const char *name = NULL;
    json_t *template = NULL;

    /* The services borrow from the original. */
    stack->project.config = json_deep_copy(persistent_hold(stack->project.config));
    for (size_t i = 0; i < stack->count; i++) {
        const struct stack_service *service = &stack->services[i];
        json_t *masks = secrets_in(stack->secrets->processes[i].variables, true);
        json_t *environment = stack_get(SERVICE_KEY(service, "environment"));
        json_object_foreach(template_at(SERVICE_KEY(service, "environment")), name, template)
        {
            mask_member(environment, name, template, masks);
        }
        (void)json_object_update_existing(environment, masks);
        mask_words(SERVICE_KEY(service, "entrypoint"), masks);
        mask_words(SERVICE_KEY(service, "command"), masks);
        mask_words(SERVICE_KEY(service, "healthcheck", "test"), masks);
        (void)json_object_update(all, masks);
    }
    for (size_t k = 0; k < FLY_ARRAY_COUNT(file_sections); k++) {
        json_object_foreach(template_at(STACK_KEY(stack, file_sections[k])), name, template)
        {
            mask_member(stack_get(STACK_KEY(stack, file_sections[k], name)), "content",
                        json_object_get(template, "content"), all);
        }
    }
}
