#include "client/deploy/kept/persistent.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/container/env_names.h"

#define NAMES_VARIABLE "FLYLIGHT_ENV" /* "A B C" */

bool persistent_is_internal(const char *name)
{
    return strncmp(name, "FLYLIGHT_", strlen("FLYLIGHT_")) == 0;
}

static const char *names_of(const struct variables *v)
{
    const Fly__V1__Variable *names = variables_get(v, NAMES_VARIABLE);

    return names != NULL ? names->value : "";
}

/* NULL: the list lacks the name. */
static const char *find(const char *names, const char *name)
{
    for (const char *at = names; *at != '\0'; at += strspn(at, " ")) {
        const size_t size = strcspn(at, " ");
        if (size == strlen(name) && strncmp(at, name, size) == 0) {
            return at;
        }
        at += size;
    }
    return NULL;
}

json_t *persistent_hold(json_t *value)
{
    static json_t *held;

    held = held != NULL ? held : json_array();
    FLY_CHECK(json_array_append_new(held, value) == 0);
    return value;
}

/* Takes over `names`, a JSON string. */
static void write_names(struct variables *v, json_t *names)
{
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;

    variable.name = (char *)(uintptr_t)NAMES_VARIABLE;
    variable.value = (char *)(uintptr_t)json_string_value(persistent_hold(names));
    (void)variables_drop(v, NAMES_VARIABLE);
    if (variable.value[0] != '\0') {
        variables_take_over(v, &variable);
    }
}

static void remove_name(struct variables *v, const char *name)
{
    const char *names = names_of(v);
    const char *at = find(names, name);

    if (at != NULL) {
        const char *rest = at + strlen(name);
        const int size = (int)(at - names) - (at > names);
        write_names(v, json_sprintf("%.*s%s", size, names, rest + (at == names && *rest == ' ')));
    }
}

bool persistent_has(const struct variables *v, const char *name)
{
    const Fly__V1__Variable *variable = variables_get(v, name);

    return variable != NULL && !variable->secret && find(names_of(v), name) != NULL;
}

void persistent_set(struct variables *v, const Fly__V1__Variable *variable)
{
    const char *names = names_of(v);

    variables_refuse_erasure(variables_get(v, variable->name), variable);
    variables_replace(v, variable);
    if (variable->secret) {
        remove_name(v, variable->name);
    } else if (find(names, variable->name) == NULL) {
        write_names(v, json_sprintf("%s%s%s", names, names[0] != '\0' ? " " : "", variable->name));
    }
}

bool persistent_unset(struct variables *v, const char *name)
{
    remove_name(v, name);
    return variables_drop(v, name);
}

void persistent_keep(struct variables *now, const struct variables *before)
{
    write_names(now, json_string(names_of(before)));
    for (size_t i = 0; i < before->count; i++) {
        const Fly__V1__Variable *old = before->list[i];
        const bool given = variables_is_given(now, old->name);
        if (!given && !env_is_withheld(old->name) &&
            (old->secret || persistent_has(before, old->name))) {
            variables_replace(now, old);
        } else if (given && variables_get(now, old->name)->secret) {
            variables_refuse_erasure(old, variables_get(now, old->name));
            remove_name(now, old->name);
        } else if (given && old->secret && !env_is_withheld(old->name)) {
            (void)variables_drop(now, old->name);
            variables_replace(now, old);
        }
    }
}

void persistent_clear(struct variables *v)
{
    for (size_t i = v->count; i > 0; i--) {
        const Fly__V1__Variable *variable = v->list[i - 1];
        if (variable->secret || persistent_has(v, variable->name)) {
            (void)variables_drop(v, variable->name);
        }
    }
    (void)variables_drop(v, NAMES_VARIABLE);
}

static void add_to_json(json_t *variables, const Fly__V1__Variable *one)
{
    (void)json_object_set_new(variables, one->name,
                              json_pack("[o,b]", json_string_nocheck(one->value), one->secret));
}

json_t *persistent_to_json(const struct variables *v)
{
    json_t *variables = persistent_hold(json_object());

    /* The order of the names is part of a process's digest. */
    for (const char *at = names_of(v); *at != '\0'; at += strspn(at, " ")) {
        const size_t size = strcspn(at, " ");
        for (size_t i = 0; i < v->count; i++) {
            if (strlen(v->list[i]->name) == size && strncmp(v->list[i]->name, at, size) == 0) {
                add_to_json(variables, v->list[i]);
            }
        }
        at += size;
    }
    for (size_t i = 0; i < v->count; i++) {
        if (v->list[i]->secret && !env_is_withheld(v->list[i]->name)) {
            add_to_json(variables, v->list[i]);
        }
    }
    return variables;
}

void persistent_from_json(struct variables *v, json_t *variables)
{
    const char *name = NULL;
    const json_t *pair = NULL;

    json_object_foreach(variables, name, pair)
    {
        Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
        variable.name = (char *)(uintptr_t)name;
        variable.value = (char *)(uintptr_t)json_string_value(json_array_get(pair, 0));
        variable.secret = json_is_true(json_array_get(pair, 1));
        if (variable.value != NULL) {
            persistent_set(v, &variable);
        }
    }
}

json_t *persistent_read_record(const struct variables *v, const char *name)
{
    const Fly__V1__Variable *variable = variables_get(v, name);
    json_t *record = variable != NULL ? json_loads(variable->value, 0, NULL) : NULL;

    if (!json_is_object(record)) {
        json_decref(record);
        record = json_object();
    }
    return persistent_hold(record);
}

void persistent_write_record(struct variables *v, const char *name, json_t *record, bool secret)
{
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    const char *key = NULL;
    const json_t *member = NULL;
    void *next = NULL;

    json_object_foreach_safe(record, next, key, member)
    {
        if (json_is_false(member) || (json_is_object(member) && json_object_size(member) == 0)) {
            (void)json_object_del(record, key);
        }
    }
    (void)variables_drop(v, name);
    if (json_object_size(record) == 0) {
        return;
    }
    char *text = json_dumps(record, JSON_COMPACT);
    FLY_CHECK(text != NULL);
    variable.name = (char *)(uintptr_t)name;
    variable.value =
        (char *)(uintptr_t)json_string_value(persistent_hold(json_string_nocheck(text)));
    variable.secret = secret;
    free(text);
    variables_take_over(v, &variable);
}
