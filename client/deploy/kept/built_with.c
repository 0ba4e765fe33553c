#include "client/deploy/kept/built_with.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

/* In a record without BUILT_MEMBER: the narrowest scope that has a changed variable. */
#define CHANGED_MEMBER "changed_variables"

json_t *built_with_variables(json_t *in_files, const struct variables *given,
                             const struct variables *before)
{
    json_t *all = json_object();

    (void)json_object_update(all, in_files);
    for (size_t i = 0; before != NULL && i < before->count; i++) {
        const Fly__V1__Variable *v = before->list[i];
        if (v->secret || persistent_has(before, v->name)) {
            (void)json_object_set_new(all, v->name,
                                      v->secret ? json_null() : json_string(v->value));
        }
    }
    for (size_t i = 0; i < given->count; i++) {
        const Fly__V1__Variable *v = given->list[i];
        (void)json_object_del(all, v->name);
        (void)json_object_set_new(all, v->name, v->secret ? json_null() : json_string(v->value));
    }
    return all;
}

static bool is_text(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

static bool is_package_setting(const char *name)
{
    static const char *const prefixes[] = {"NODE_ENV", "NPM_", "PNPM_",   "YARN_",   "COREPACK_",
                                           "PIP_",     "UV_",  "POETRY_", "PIPENV_", "PDM_"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(prefixes); i++) {
        if (strncasecmp(name, prefixes[i], strlen(prefixes[i])) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_in_scope(const json_t *built, const char *name)
{
    const json_t *scope = json_object_get(built, "variables");
    bool found =
        is_text(scope, BUILT_ALL) || (is_text(scope, BUILT_PACKAGES) && is_package_setting(name));

    for (size_t i = 0; i < json_array_size(scope); i++) {
        found = found || is_text(json_array_get(scope, i), name);
    }
    return found && !persistent_is_internal(name);
}

json_t *built_with_make(json_t *scope)
{
    return json_pack("{s:o}", "variables", scope);
}

static json_t *make_digest(const json_t *built, json_t *variables, json_t *arguments)
{
    json_t *used = json_object();
    uint8_t hash[crypto_generichash_BYTES_MIN];
    char hex[2 * sizeof hash + 1];
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(variables, name, value)
    {
        if (json_is_string(value) && is_in_scope(built, name)) {
            (void)json_object_set(used, name, value);
        }
    }
    json_t *inputs = json_pack("[o,{}]", used);
    json_object_foreach(arguments, name, value)
    { /* null takes the value from this process's environment */
        (void)json_object_set_new(json_array_get(inputs, 1), name,
                                  json_is_null(value) ? json_string(getenv(name))
                                                      : json_incref(value));
    }
    char *text = json_dumps(inputs, JSON_COMPACT | JSON_SORT_KEYS);
    FLY_CHECK(text != NULL);
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
    fly_hex_encode(hash, sizeof hash, hex);
    free(text);
    json_decref(inputs);
    return json_string(hex);
}

static bool has_changed(const json_t *built, const json_t *record)
{
    const json_t *earlier = json_object_get(json_object_get(record, BUILT_MEMBER), "digest");
    const json_t *changed = json_object_get(record, CHANGED_MEMBER);

    if (earlier != NULL) {
        return !json_equal(earlier, json_object_get(built, "digest"));
    }
    return is_text(changed, BUILT_PACKAGES) ||
           (changed != NULL && is_text(json_object_get(built, "variables"), BUILT_ALL));
}

const char *built_with_add_digest(json_t *built, json_t *variables, json_t *arguments,
                                  const json_t *record)
{
    const json_t *earlier = json_object_get(record, BUILT_MEMBER);

    (void)json_object_set_new(built, "digest", make_digest(built, variables, arguments));
    if (!json_is_true(json_object_get(earlier, "is_salted")) && !has_changed(built, record)) {
        return NULL;
    }
    (void)json_object_set_new(built, "is_salted", json_true());
    return json_string_value(json_object_get(built, "digest"));
}

bool built_with_note_change(struct variables *variables, const char *name)
{
    json_t *record = record_read(variables);
    const json_t *built = json_object_get(record, BUILT_MEMBER);
    const bool was_used = is_in_scope(built, name);
    const bool is_project =
        json_object_get(json_object_get(record, "options"), RECORD_COMPOSE) != NULL;

    /* An older client has recorded nothing about a build. */
    if (record != NULL && built == NULL && !is_project &&
        !is_text(json_object_get(record, CHANGED_MEMBER), BUILT_PACKAGES)) {
        (void)json_object_set_new(
            record, CHANGED_MEMBER,
            json_string(is_package_setting(name) ? BUILT_PACKAGES : BUILT_ALL));
        record_replace(variables, record);
    }
    json_decref(record);
    return was_used;
}
