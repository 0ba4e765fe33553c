/* merge - combines an override file with its base, or a service with the service it extends. */
#include <stdlib.h>
#include <string.h>

#include "client/source/compose/parts.h"

static bool replaces_list(const char *key)
{
    return strcmp(key, "command") == 0 || strcmp(key, "entrypoint") == 0 ||
           strcmp(key, "test") == 0;
}

/* The options of one logging driver mean nothing to another. */
static bool changes_driver(const char *key, const json_t *base, const json_t *over)
{
    const json_t *before = json_object_get(base, "driver");
    const json_t *after = json_object_get(over, "driver");

    return strcmp(key, "logging") == 0 && before != NULL && after != NULL &&
           !json_equal(before, after);
}

/* Merges one level, and adds the mappings below it to `pending`. */
static void merge_level(json_t *pending, json_t *base, json_t *over, json_t *origins)
{
    const char *key = NULL;
    json_t *value = NULL;

    json_object_foreach(origins, key, value)
    {
        if (json_object_get(value, ORIGIN_REPLACES) != NULL) {
            (void)json_object_del(base, key);
        }
    }
    json_object_foreach(over, key, value)
    {
        json_t *before = json_object_get(base, key);
        if (json_is_object(before) && json_is_object(value) &&
            !changes_driver(key, before, value)) {
            (void)json_array_append_new(
                pending, json_pack("[OOO?]", before, value, json_object_get(origins, key)));
        } else if (json_is_array(before) && json_is_array(value) && !replaces_list(key)) {
            (void)json_array_extend(before, value);
        } else if (!json_is_null(value) || !json_is_object(before)) {
            (void)json_object_set(base, key, value);
        }
    }
}

void compose_merge(const struct compose_document *base, const struct compose_document *over)
{
    json_t *pending = json_pack("[[OOO]]", base->values, over->values, over->origins);

    for (size_t i = 0; i < json_array_size(pending); i++) {
        const json_t *level = json_array_get(pending, i);
        merge_level(pending, json_array_get(level, 0), json_array_get(level, 1),
                    json_array_get(level, 2));
    }
    json_decref(pending);
    (void)json_object_update_recursive(base->origins, over->origins);
}

/* What makes two items of the list `key` the same. The caller frees it. */
static char *identity(const char *key, json_t *item)
{
    json_t *target = json_object_get(item, "target");
    json_t *parts = NULL;

    if (strcmp(key, "ports") == 0) {
        parts = json_pack("[O?O?O?O?]", json_object_get(item, "host_ip"), target,
                          json_object_get(item, "published"), json_object_get(item, "protocol"));
    } else {
        parts = json_pack("[O]", target != NULL ? target : item);
    }
    char *text = json_dumps(parts, JSON_COMPACT | JSON_SORT_KEYS);
    json_decref(parts);
    return text;
}

/* A later item takes the place of the earlier one. */
static json_t *without_duplicates(const char *key, const json_t *list)
{
    json_t *by_identity = json_object();
    json_t *unique = json_array();
    const char *name = NULL;
    json_t *item = NULL;

    for (size_t i = 0; i < json_array_size(list); i++) {
        char *text = identity(key, json_array_get(list, i));
        (void)json_object_set(by_identity, text, json_array_get(list, i));
        free(text);
    }
    json_object_foreach(by_identity, name, item)
    {
        (void)json_array_append(unique, item);
    }
    json_decref(by_identity);
    return unique;
}

void compose_drop_duplicates(json_t *service)
{
    for (void *at = json_object_iter(service); at != NULL;
         at = json_object_iter_next(service, at)) {
        const char *key = json_object_iter_key(at);
        const json_t *list = json_object_iter_value(at);
        if (json_is_array(list) && !replaces_list(key)) {
            (void)json_object_iter_set_new(service, at, without_duplicates(key, list));
        }
    }
}
