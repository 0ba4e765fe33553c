/* short_forms - the long forms of lists, mappings, commands, mounts and devices. */
#include <stdlib.h>
#include <string.h>

#include "client/source/compose/parts.h"
#include "proto/base/check.h"

static json_t *kept_if(bool ok, json_t *value)
{
    if (!ok) {
        json_decref(value);
    }
    return ok ? value : NULL;
}

json_t *compose_to_list(json_t *value)
{
    const bool several = json_is_array(value);
    json_t *list = json_array();
    bool ok = true;

    for (size_t i = 0; ok && i < (several ? json_array_size(value) : 1); i++) {
        json_t *item = several ? json_array_get(value, i) : value;
        ok = json_array_append_new(list, compose_to_text(item)) == 0;
    }
    return kept_if(ok, list);
}

json_t *compose_to_pairs(json_t *value)
{
    json_t *pairs = json_object();
    bool ok = json_is_array(value) || json_is_object(value);
    const char *key = NULL;
    json_t *item = NULL;

    for (size_t i = 0; ok && i < json_array_size(value); i++) {
        const char *text = json_string_value(json_array_get(value, i));
        const size_t size = text != NULL ? strcspn(text, "=") : 0;
        ok = size > 0 && json_object_setn_new(pairs, text, size,
                                              text[size] == '=' ? json_string(text + size + 1)
                                                                : json_null()) == 0;
    }
    json_object_foreach(value, key, item)
    {
        ok = ok && json_object_set_new(pairs, key,
                                       json_is_null(item) ? item : compose_to_text(item)) == 0;
    }
    return kept_if(ok, pairs);
}

json_t *compose_to_labels(json_t *value)
{
    json_t *pairs = compose_to_pairs(value);

    for (void *at = json_object_iter(pairs); at != NULL; at = json_object_iter_next(pairs, at)) {
        if (json_is_null(json_object_iter_value(at))) {
            (void)json_object_iter_set_new(pairs, at, json_string(""));
        }
    }
    return pairs;
}

/* Copies the word at *at to `out` without its quotes. False: a quote is not closed. */
static bool take_word(const char **at, char *out, size_t *size)
{
    const char *c = *at;
    char quote = '\0';

    for (*size = 0; *c != '\0' && (quote != '\0' || strchr(" \t\r\n", *c) == NULL); c++) {
        if (*c == '\\' && quote != '\'') {
            if (*++c == '\0') {
                return false;
            }
            out[(*size)++] = *c == 'n' ? (char)'\n' : *c == 't' ? (char)'\t' : *c;
        } else if (quote == '\0' && (*c == '"' || *c == '\'')) {
            quote = *c;
        } else if (*c == quote) {
            quote = '\0';
        } else if (quote == '\0' && strchr(";&|<>", *c) != NULL) {
            break;
        } else {
            out[(*size)++] = *c;
        }
    }
    *at = c;
    return quote == '\0';
}

json_t *compose_to_words(json_t *value, bool *cut)
{
    const char *at = json_string_value(value);

    if (at == NULL) {
        return json_is_array(value) ? compose_to_list(value) : NULL;
    }
    json_t *words = json_array();
    char *word = malloc(strlen(at) + 1);
    bool ok = true;
    FLY_CHECK(word != NULL);
    while (ok && !*cut && *(at += strspn(at, " \t\r\n")) != '\0') {
        const char *begin = at;
        size_t size = 0;
        ok = take_word(&at, word, &size);
        *cut = *at != '\0' && strchr(";&|<>", *at) != NULL;
        const bool descriptor = *at == '>' && size > 0 && word[0] >= '0' && word[0] <= '9';
        if (ok && at > begin && !descriptor) {
            (void)json_array_append_new(words, json_stringn_nocheck(word, size));
        }
    }
    free(word);
    return kept_if(ok, words);
}

static bool add_host(json_t *hosts, const char *name, size_t name_size, const char *address)
{
    const size_t size = strlen(address);
    const bool brackets = size > 2 && address[0] == '[' && address[size - 1] == ']';

    return name_size > 0 && size > 0 &&
           json_array_append_new(hosts,
                                 json_sprintf("%.*s=%.*s", (int)name_size, name,
                                              (int)size - 2 * brackets, address + brackets)) == 0;
}

json_t *compose_to_hosts(json_t *value)
{
    json_t *hosts = json_array();
    bool ok = json_is_array(value) || json_is_object(value);
    const char *name = NULL;
    json_t *item = NULL;

    for (size_t i = 0; ok && i < json_array_size(value); i++) {
        const char *text = json_string_value(json_array_get(value, i));
        const char *sign = text != NULL ? strpbrk(text, "=:") : NULL;
        ok = sign != NULL && add_host(hosts, text, (size_t)(sign - text), sign + 1);
    }
    json_object_foreach(value, name, item)
    {
        json_t *addresses = compose_to_list(item);
        ok = ok && addresses != NULL;
        for (size_t i = 0; ok && i < json_array_size(addresses); i++) {
            ok = add_host(hosts, name, strlen(name),
                          json_string_value(json_array_get(addresses, i)));
        }
        json_decref(addresses);
    }
    return kept_if(ok, hosts);
}

static json_t *split(const char *text, const char *separators)
{
    json_t *parts = json_array();

    for (bool more = true; more; text++) {
        const size_t size = strcspn(text, separators);
        (void)json_array_append_new(parts, json_stringn_nocheck(text, size));
        text += size;
        more = *text != '\0';
    }
    return parts;
}

static void set_mount_option(json_t *mount, json_t *option)
{
    const char *name = json_string_value(option);
    const char *kind = name + (name[0] == 'r');

    if (strcmp(name, "ro") == 0 || strcmp(name, "rw") == 0) {
        (void)json_object_set_new(mount, "read_only", json_boolean(name[1] == 'o'));
    } else if (strcmp(name, "nocopy") == 0) {
        (void)json_object_set_new(compose_member(mount, "volume"), "nocopy", json_true());
    } else if (strcmp(name, "z") == 0 || strcmp(name, "Z") == 0) {
        (void)json_object_set(compose_member(mount, "bind"), "selinux", option);
    } else if (strcmp(kind, "shared") == 0 || strcmp(kind, "slave") == 0 ||
               strcmp(kind, "private") == 0) {
        (void)json_object_set(compose_member(mount, "bind"), "propagation", option);
    } else if (strcmp(name, "cached") != 0 && strcmp(name, "delegated") != 0 &&
               strcmp(name, "consistent") != 0) { /* those three concern macOS */
        (void)json_object_set(mount, "unknown_option", option);
    }
}

json_t *compose_to_mount(json_t *value)
{
    if (!json_is_string(value)) {
        return kept_if(json_is_object(value), json_incref(value));
    }
    json_t *parts = split(json_string_value(value), ":");
    const size_t count = json_array_size(parts);
    json_t *source = count > 1 ? json_array_get(parts, 0) : NULL;
    json_t *target = json_array_get(parts, count > 1);
    const bool bind = source != NULL && strspn(json_string_value(source), "./~") > 0;
    const char *type = bind ? "bind" : "volume";
    json_t *mount =
        json_pack("{s:s,s:O*,s:O,s:{}}", "type", type, "source", source, "target", target, type);
    const bool ok = count <= 3 && json_string_length(target) > 0 &&
                    (source == NULL || json_string_length(source) > 0);
    json_t *options = count == 3 ? split(json_string_value(json_array_get(parts, 2)), ",") : NULL;

    for (size_t i = 0; i < json_array_size(options); i++) {
        set_mount_option(mount, json_array_get(options, i));
    }
    json_decref(options);
    json_decref(parts);
    return kept_if(ok, mount);
}

json_t *compose_to_device(json_t *value)
{
    if (!json_is_string(value)) {
        return kept_if(compose_text(value, "source") != NULL, json_incref(value));
    }
    json_t *parts = split(json_string_value(value), ":");
    const size_t count = json_array_size(parts);
    json_t *device = json_pack("{s:O,s:O,s:s}", "source", json_array_get(parts, 0), "target",
                               json_array_get(parts, count > 1), "permissions",
                               count > 2 ? json_string_value(json_array_get(parts, 2)) : "rwm");

    json_decref(parts);
    return kept_if(count <= 3, device);
}
