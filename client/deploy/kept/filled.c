#include "client/deploy/kept/filled.h"

#include <stdlib.h>
#include <string.h>

#include "client/deploy/kept/persistent.h"
#include "client/lib/input/template.h"
#include "proto/base/check.h"
#include "proto/model/container/env_names.h"

json_t *filled_read(const struct variables *v)
{
    return persistent_read_record(v, ENV_SERVICE_RECORD);
}

void filled_write(struct variables *v, json_t *record)
{
    persistent_write_record(v, ENV_SERVICE_RECORD, record, false);
}

bool filled_has(const json_t *record, const char *name)
{
    return json_object_get(json_object_get(record, "filled"), name) != NULL;
}

json_t *filled_secrets(const struct variables *v)
{
    const json_t *record = filled_read(v);
    json_t *secrets = persistent_hold(json_object());

    for (size_t i = 0; i < v->count; i++) {
        const Fly__V1__Variable *one = v->list[i];
        if (one->secret && !env_is_withheld(one->name) && !filled_has(record, one->name)) {
            (void)json_object_set_new(secrets, one->name, json_string(one->value));
        }
    }
    return secrets;
}

json_t *filled_persistent(const struct variables *v)
{
    json_t *variables = persistent_to_json(v);
    const char *name = NULL;
    const json_t *value = NULL;

    json_t *filled = json_object_get(filled_read(v), "filled");
    json_object_foreach(filled, name, value)
    {
        (void)json_object_del(variables, name);
    }
    return variables;
}

static char *fill(const json_t *template, const json_t *secrets, json_t *seen)
{
    const char *text = json_is_string(template) ? json_string_value(template) : "";

    return (char *)(uintptr_t)json_string_value(
        persistent_hold(template_fill(text, secrets, seen)));
}

static bool uses_secret(json_t *seen, const json_t *secrets)
{
    const char *name = NULL;
    const json_t *kind = NULL;

    json_object_foreach(seen, name, kind)
    {
        const json_int_t k = json_integer_value(kind);
        if (json_object_get(secrets, name) != NULL && k != TEMPLATE_ALWAYS &&
            k != TEMPLATE_SKIPPED) {
            return true;
        }
    }
    return false;
}

static void set_value(struct variables *v, const char *name, char *value, bool secret)
{
    Fly__V1__Variable variable = *variables_get(v, name);

    variable.value = value;
    variable.secret = secret;
    variables_replace(v, &variable);
}

void filled_clear(struct program *program)
{
    struct variables *v = &program->variables;
    json_t *record = filled_read(v);
    const char *name = NULL;
    const json_t *template = NULL;

    json_object_foreach(json_object_get(record, "environment"), name, template)
    {
        if (filled_has(record, name) && variables_get(v, name) != NULL) {
            set_value(v, name, fill(template, NULL, NULL), false);
        }
    }
    json_object_foreach(json_object_get(record, "filled"), name, template)
    {
        if (env_is_sealed(name)) {
            (void)variables_drop(v, name);
        }
    }
    (void)json_object_del(record, "filled");
    filled_write(v, record);
}

/* A replaced word belongs to an unpacked workload, which lives until the command ends. */
static void hold_word(char *word)
{
    static char **held;
    static size_t count;

    held = (char **)reallocarray((void *)held, count + 1, sizeof *held);
    FLY_CHECK(held != NULL);
    held[count++] = word;
}

/* What filled_apply has found so far. */
struct filling {
    struct variables *variables;
    const json_t *secrets;
    json_t *filled;
    json_t *all;
};

/* Hosts store a command in the clear, so the word moves into a variable. Returns its stand-in. */
static char *seal_word(const struct filling *f, const char *section, const char *index, char *word)
{
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    json_t *name = persistent_hold(json_sprintf(ENV_SEALED_WORD "%s_%s", section, index));

    variable.name = (char *)(uintptr_t)json_string_value(name);
    variable.value = word;
    variable.secret = true;
    variables_replace(f->variables, &variable);
    (void)json_object_set_new(f->filled, variable.name, json_true());
    return (char *)(uintptr_t)json_string_value(
        persistent_hold(json_sprintf("${%s}", variable.name)));
}

/* Returns whether the words contain a secret. */
static bool fill_words(const struct filling *f, json_t *record, const char *section, char **words,
                       size_t count)
{
    const char *index = NULL;
    const json_t *template = NULL;
    bool has_secret = false;

    json_object_foreach(json_object_get(record, section), index, template)
    {
        const unsigned long at = strtoul(index, NULL, 10);
        json_t *seen = persistent_hold(json_object());
        if (at >= count) {
            continue;
        }
        hold_word(words[at]);
        words[at] = fill(template, f->secrets, seen);
        if (uses_secret(seen, f->secrets)) {
            has_secret = true;
            words[at] = seal_word(f, section, index, words[at]);
        }
        (void)json_object_update(f->all, seen);
    }
    return has_secret;
}

json_t *filled_apply(struct program *program)
{
    struct variables *v = &program->variables;
    const Fly__V1__Workload *w = &program->workload;
    const json_t *secrets = filled_secrets(v);
    json_t *record = filled_read(v);
    json_t *filled = json_object();
    json_t *all = persistent_hold(json_object());
    const char *name = NULL;
    const json_t *template = NULL;

    json_object_foreach(json_object_get(record, "environment"), name, template)
    {
        if (variables_get(v, name) == NULL || json_object_get(secrets, name) != NULL ||
            persistent_has(v, name)) {
            continue;
        }
        json_t *seen = persistent_hold(json_object());
        char *value = fill(template, secrets, seen);
        if (uses_secret(seen, secrets)) {
            set_value(v, name, value, true);
            (void)json_object_set_new(filled, name, json_true());
        }
        (void)json_object_update(all, seen);
    }
    (void)json_object_set_new(record, "filled", filled);
    const struct filling f = {v, secrets, filled, all};
    (void)json_object_set_new(
        record, "secret_command",
        json_boolean(fill_words(&f, record, "command", w->command, w->n_command)));
    if (w->check != NULL) {
        (void)fill_words(&f, record, "health", w->check->command, w->check->n_command);
    }
    filled_write(v, record);
    return all;
}
