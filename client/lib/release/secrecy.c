#include "client/lib/release/secrecy.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/container/env_names.h"

#define INTERNAL "FLYLIGHT_"
#define QUOTED_APOSTROPHE "'\\''"

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* --- fingerprints --- */

static json_t *fingerprint_of(const char *text, size_t size)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];
    char hex[2 * sizeof hash + 1];
    json_int_t sum = 0;

    for (size_t i = 0; i < size; i++) {
        sum += (uint8_t)text[i];
    }
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, size, NULL, 0);
    fly_hex_encode(hash, sizeof hash, hex);
    return json_pack("[I,I,s]", (json_int_t)size, sum, hex);
}

/* The rolling sum spares most places of the text their hash. */
static bool has_fingerprint(const char *text, const json_t *wanted)
{
    const size_t size = (size_t)json_integer_value(json_array_get(wanted, 0));
    const json_int_t wanted_sum = json_integer_value(json_array_get(wanted, 1));
    json_int_t sum = 0;
    bool found = false;

    for (size_t end = 0; !found && text[end] != '\0'; end++) {
        sum += (uint8_t)text[end] - (end >= size ? (uint8_t)text[end - size] : 0);
        if (end + 1 >= size && sum == wanted_sum) {
            json_t *here = fingerprint_of(text + end + 1 - size, size);
            found = json_equal(here, wanted);
            json_decref(here);
        }
    }
    return found;
}

/* --- the secrets of a process --- */

static const Fly__V1__Variable *find(struct secrecy_env env, const char *name)
{
    for (size_t i = 0; i < env.count; i++) {
        if (strcmp(env.list[i]->name, name) == 0) {
            return env.list[i];
        }
    }
    return NULL;
}

/* The caller owns it. NULL: the process has none. */
static json_t *read_record(struct secrecy_env env)
{
    const Fly__V1__Variable *record = find(env, ENV_SECRETS_RECORD);

    return record != NULL ? json_loads(record->value, 0, NULL) : NULL;
}

static void add_value(json_t *values, const char *value)
{
    if (value != NULL && strlen(value) >= SECRECY_SEARCH_MIN) {
        (void)json_array_append_new(values, json_string_nocheck(value));
    }
}

/* `variables` maps each name to [value, is_secret]. */
static void add_kept(json_t *values, json_t *variables)
{
    const char *name = NULL;
    const json_t *pair = NULL;

    json_object_foreach(variables, name, pair)
    {
        if (json_is_true(json_array_get(pair, 1))) {
            add_value(values, json_string_value(json_array_get(pair, 0)));
        }
    }
}

/* With those that a Compose project keeps for removed and new services. */
static json_t *list_present(struct secrecy_env env, const json_t *record, bool with_internal)
{
    json_t *values = json_array();
    const char *name = NULL;
    const json_t *service = NULL;

    for (size_t i = 0; i < env.count; i++) {
        if (env.list[i]->secret && (with_internal || !begins(env.list[i]->name, INTERNAL))) {
            add_value(values, env.list[i]->value);
        }
    }
    add_kept(values, json_object_get(record, "defaults"));
    json_object_foreach(json_object_get(record, "removed"), name, service)
    {
        add_kept(values, json_object_get(service, "variables"));
    }
    return values;
}

/* The text as a shell reads its quoted apostrophes. The caller frees it. */
static char *unquote(const char *text)
{
    char *plain = calloc(strlen(text) + 1, 1);

    FLY_CHECK(plain != NULL);
    for (char *to = plain; *text != '\0'; to++) {
        *to = *text;
        text += begins(text, QUOTED_APOSTROPHE) ? strlen(QUOTED_APOSTROPHE) : 1;
    }
    return plain;
}

static bool contains_any(const char *text, const json_t *present, const json_t *former)
{
    bool found = false;

    for (size_t i = 0; !found && i < json_array_size(present); i++) {
        found = strstr(text, json_string_value(json_array_get(present, i))) != NULL;
    }
    for (size_t i = 0; !found && i < json_array_size(former); i++) {
        found = has_fingerprint(text, json_array_get(former, i));
    }
    return found;
}

bool secrecy_reveals(struct secrecy_env env, const char *text)
{
    if (strlen(text) < SECRECY_SEARCH_MIN) {
        return false;
    }
    json_t *record = read_record(env);
    json_t *present = list_present(env, record, true);
    const json_t *former = json_object_get(record, SECRECY_FORMER);
    char *plain = unquote(text);
    const bool found = contains_any(text, present, former) ||
                       (strcmp(plain, text) != 0 && contains_any(plain, present, former));

    free(plain);
    json_decref(present);
    json_decref(record);
    return found;
}

/* --- the next release --- */

static void remove_equal(json_t *list, const json_t *one)
{
    for (size_t i = json_array_size(list); i-- > 0;) {
        if (json_equal(json_array_get(list, i), one)) {
            (void)json_array_remove(list, i);
        }
    }
}

/* Appends the fingerprints of the release's present secrets, or else removes them. */
static void update_with_present(json_t *former, struct secrecy_release release, bool appends)
{
    for (size_t i = 0; i < release.count; i++) {
        json_t *record = read_record(release.processes[i]);
        json_t *present = list_present(release.processes[i], record, false);
        for (size_t k = 0; k < json_array_size(present); k++) {
            const char *value = json_string_value(json_array_get(present, k));
            json_t *fingerprint = fingerprint_of(value, strlen(value));
            remove_equal(former, fingerprint);
            if (appends) {
                (void)json_array_append(former, fingerprint);
            }
            json_decref(fingerprint);
        }
        json_decref(present);
        json_decref(record);
    }
}

static bool has_variable(struct secrecy_release release, const Fly__V1__Variable *wanted)
{
    for (size_t i = 0; i < release.count; i++) {
        const Fly__V1__Variable *one = find(release.processes[i], wanted->name);
        if (one != NULL && !one->secret && strcmp(one->value, wanted->value) == 0) {
            return true;
        }
    }
    return false;
}

static void remove_published(json_t *former, struct secrecy_release before, struct secrecy_env env)
{
    for (size_t i = 0; i < env.count && json_array_size(former) > 0; i++) {
        const Fly__V1__Variable *one = env.list[i];
        if (!one->secret && !has_variable(before, one)) {
            json_t *fingerprint = fingerprint_of(one->value, strlen(one->value));
            remove_equal(former, fingerprint);
            json_decref(fingerprint);
        }
    }
}

static bool is_in_a_variable(struct secrecy_release release, const json_t *fingerprint)
{
    for (size_t i = 0; i < release.count; i++) {
        for (size_t k = 0; k < release.processes[i].count; k++) {
            const Fly__V1__Variable *one = release.processes[i].list[k];
            if (!one->secret && has_fingerprint(one->value, fingerprint)) {
                return true;
            }
        }
    }
    return false;
}

static void append_recorded(json_t *former, struct secrecy_release release)
{
    json_t *record = release.count > 0 ? read_record(release.processes[0]) : NULL;
    const json_t *recorded = json_object_get(record, SECRECY_FORMER);

    for (size_t i = 0; i < json_array_size(recorded); i++) {
        remove_equal(former, json_array_get(recorded, i));
        (void)json_array_append(former, json_array_get(recorded, i));
    }
    json_decref(record);
}

json_t *secrecy_former(struct secrecy_release before, struct secrecy_release after, bool publishes)
{
    json_t *former = json_array();

    append_recorded(former, after); /* a restored release has its own */
    append_recorded(former, before);
    update_with_present(former, before, true);
    update_with_present(former, after, false);
    for (size_t i = 0; publishes && i < after.count; i++) {
        remove_published(former, before, after.processes[i]);
    }
    for (size_t i = json_array_size(former), unused = 0; i-- > 0;) {
        if (!is_in_a_variable(after, json_array_get(former, i)) && ++unused > SECRECY_FORMER_MAX) {
            (void)json_array_remove(former, i);
        }
    }
    return former;
}
