/*
 * templates - keeps the references that a secret may fill, and expands all others. A secret's value
 * never enters the project, so no message about the project can contain it.
 */
#include <string.h>

#include "client/lib/input/template.h"
#include "client/source/compose/parts.h"
#include "proto/base/check.h"

enum { LEVELS_MAX = COMPOSE_DEPTH_MAX + 8 };

enum place { PLACE_FIXED, PLACE_UNUSED, PLACE_VALUE, PLACE_PAIR, PLACE_COMMAND_LINE };

/* A mapping or list on the path to a value. */
struct level {
    json_t *container;
    json_t *origin;
    void *member;    /* the next one of a mapping */
    size_t index;    /* the next item of a list */
    const char *key; /* of the current member; "" in a list */
};

static bool is_key(const struct level *level, const char *key)
{
    return strcmp(level->key, key) == 0;
}

static enum place place_of(const struct level *path, size_t depth)
{
    if (strncmp(path[0].key, "x-", 2) == 0) {
        return PLACE_UNUSED;
    }
    if (depth == 3 && (is_key(&path[0], "configs") || is_key(&path[0], "secrets"))) {
        return is_key(&path[2], "content") ? PLACE_VALUE : PLACE_FIXED;
    }
    if (depth < 3 || !is_key(&path[0], "services")) {
        return PLACE_FIXED;
    }
    if (is_key(&path[2], "command") || is_key(&path[2], "entrypoint")) {
        return depth == 3 ? PLACE_COMMAND_LINE : PLACE_VALUE;
    }
    if (depth == 4 && is_key(&path[2], "environment")) {
        return json_is_array(path[3].container) ? PLACE_PAIR : PLACE_VALUE;
    }
    return depth >= 4 && is_key(&path[2], "healthcheck") && is_key(&path[3], "test") ? PLACE_VALUE
                                                                                     : PLACE_FIXED;
}

/* Reports the secrets among the names that were expanded without them. */
static bool report(struct compose_reader *r, const json_t *origin, json_t *names, const char *why)
{
    const char *line = compose_text(origin, ORIGIN_LINE);
    const char *name = NULL;
    const json_t *kind = NULL;

    json_object_foreach(names, name, kind)
    {
        if (json_object_get(r->request->secrets, name) == NULL) {
            continue;
        }
        if (json_integer_value(kind) == TEMPLATE_REQUIRED) {
            return compose_refuse(r, origin, "%.64s is required, and its secret cannot fill it: %s",
                                  name, why);
        }
        json_t *warning = json_sprintf("%s: the secret %s does not fill this value: %s",
                                       line != NULL ? line : "the project", name, why);
        if (warning != NULL && !compose_contains(r->warnings, json_string_value(warning))) {
            (void)json_array_append(r->warnings, warning);
        }
        json_decref(warning);
    }
    return true;
}

/* Whether NAME=VALUE has its references only in the value. */
static bool has_fixed_name(const char *pair)
{
    return pair + strcspn(pair, "=") < strstr(pair, TEMPLATE_OPEN);
}

static bool settle(struct compose_reader *r, json_t *value, const json_t *origin, enum place place,
                   bool all)
{
    const char *text = json_string_value(value);
    const bool fillable = place == PLACE_VALUE || (place == PLACE_PAIR && has_fixed_name(text));

    if (fillable && !all) {
        return true;
    }
    json_t *names = json_object();
    json_t *settled = place == PLACE_COMMAND_LINE
                          ? template_protect(text, r->request->secrets, names)
                          : template_fill(text, NULL, names);
    const bool ok =
        fillable || place == PLACE_UNUSED ||
        report(r, origin, names,
               place == PLACE_COMMAND_LINE
                   ? "the variable has several words, so write the command as a list"
                   : "secrets fill only environment, command, entrypoint, a health check's test, "
                     "and the content of secrets and configs");
    if (place == PLACE_COMMAND_LINE) {
        (void)json_object_update(r->split, names);
    }
    FLY_CHECK(json_string_setn_nocheck(value, json_string_value(settled),
                                       json_string_length(settled)) == 0);
    json_decref(settled);
    json_decref(names);
    return ok;
}

/* The level's next value; NULL: there is none. A string becomes a copy, since it may be shared. */
static json_t *next_value(struct level *level)
{
    json_t *value = level->member != NULL ? json_object_iter_value(level->member)
                                          : json_array_get(level->container, level->index);
    const bool copies = template_has_references(json_string_value(value));

    value = copies ? json_copy(value) : value;
    if (level->member != NULL) {
        level->key = json_object_iter_key(level->member);
        if (copies) {
            (void)json_object_iter_set_new(level->container, level->member, value);
        }
        level->member = json_object_iter_next(level->container, level->member);
    } else if (copies) {
        (void)json_array_set_new(level->container, level->index, value);
    }
    level->index++;
    return value;
}

bool compose_settle(struct compose_reader *r, const struct compose_document *document, bool all)
{
    struct level path[LEVELS_MAX] = {
        {document->values, document->origins, json_object_iter(document->values), 0, ""}};
    size_t depth = 1;
    bool ok = true;

    while (ok && depth > 0) {
        struct level *level = &path[depth - 1];
        json_t *value = next_value(level);
        if (value == NULL) {
            depth--;
            continue;
        }
        json_t *origin = compose_below(level->origin, level->key);
        if (json_is_object(value) || json_is_array(value)) {
            ok = depth < LEVELS_MAX || compose_refuse(r, origin, "the value is nested too deeply");
            if (ok) {
                path[depth++] = (struct level){value, origin, json_object_iter(value), 0, ""};
            }
        } else if (template_has_references(json_string_value(value))) {
            ok = settle(r, value, origin, place_of(path, depth), all);
        }
    }
    return ok;
}

/* `environment: NAME` is like `content: ${NAME?}`. */
static void add_contents(const struct compose_reader *r, json_t *definitions)
{
    const char *key = NULL;
    json_t *definition = NULL;

    json_object_foreach(definitions, key, definition)
    {
        const char *name = compose_text(definition, "environment");
        const char *value = name != NULL ? compose_variable(r, name) : NULL;
        if (name != NULL) {
            (void)json_object_set_new(
                definition, "content",
                json_sprintf("%s%c%s:%s%s", TEMPLATE_OPEN,
                             value != NULL ? TEMPLATE_VALUE : TEMPLATE_REQUIRED, name,
                             value != NULL ? value : "", TEMPLATE_CLOSE));
        }
    }
}

void compose_settle_variables(json_t *variables, const char *prefix)
{
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(variables, name, value)
    {
        if (strncmp(name, prefix, strlen(prefix)) == 0 &&
            template_has_references(json_string_value(value))) {
            (void)json_object_set_new(variables, name,
                                      template_fill(json_string_value(value), NULL, NULL));
        }
    }
}

json_t *compose_templates(struct compose_reader *r, const struct compose_document *project)
{
    json_t *templates = json_deep_copy(project->values);
    const char *name = NULL;
    const json_t *unused = NULL;

    if (!compose_settle(r, project, true)) {
        json_decref(templates);
        return NULL;
    }
    add_contents(r, json_object_get(templates, "secrets"));
    add_contents(r, json_object_get(templates, "configs"));
    compose_settle_variables(r->variables, "");
    json_object_foreach(r->request->secrets, name, unused)
    {
        compose_default(r->variables, name, json_string(""));
    }
    return templates;
}
