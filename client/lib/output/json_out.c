#include "client/lib/output/json_out.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/placement.h"
#include "proto/model/teams.h"

/* Writes what precedes a value, and returns where its `size` bytes go. */
static char *begin_value(struct json_out *out, const char *key, size_t size)
{
    const size_t key_size = key != NULL ? strlen(key) : 0;
    const size_t most = key_size + size + sizeof ",\"\":" + JSON_OUT_DEPTH_MAX;

    if (out->max - out->size < most) {
        out->max = 2 * (out->max + most);
        out->text = realloc(out->text, out->max);
        FLY_CHECK(out->text != NULL);
    }
    char *at = out->text + out->size;
    if (out->size > 0 && at[-1] != '{' && at[-1] != '[') {
        *at++ = ',';
    }
    if (key != NULL) {
        *at++ = '"';
        at = mempcpy(at, key, key_size);
        at = mempcpy(at, "\":", 2);
    }
    out->size = (size_t)(at - out->text) + size;
    return at;
}

static void put_bytes(struct json_out *out, const char *key, const char *bytes, size_t size)
{
    memcpy(begin_value(out, key, size), bytes, size);
}

void json_out_value(struct json_out *out, const char *key, json_t *value)
{
    if (value == NULL || out->has_failed) {
        out->has_failed = true;
        json_decref(value);
    } else if (!out->makes_tree) {
        char *text = shape_dump(value, JSON_COMPACT | JSON_ENCODE_ANY |
                                           JSON_REAL_PRECISION(JSON_OUT_REAL_DIGITS));
        FLY_CHECK(text != NULL);
        put_bytes(out, key, text, strlen(text));
        free(text);
        json_decref(value);
    } else if (out->depth == 0) {
        out->tree = value;
    } else {
        json_t *into = out->open[out->depth - 1];
        out->has_failed = (key != NULL ? json_object_set_new(into, key, value)
                                       : json_array_append_new(into, value)) != 0;
    }
}

void json_out_value_if_any(struct json_out *out, const char *key, json_t *value)
{
    if (value != NULL) {
        json_out_value(out, key, value);
    }
}

void json_out_members(struct json_out *out, json_t *object)
{
    out->has_failed = out->has_failed || object == NULL;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        json_out_value(out, json_object_iter_key(at), json_incref(json_object_iter_value(at)));
    }
    json_decref(object);
}

static void open_with(struct json_out *out, const char *key, const char brackets[static 2],
                      json_t *(*create)(void))
{
    FLY_CHECK(out->depth < JSON_OUT_DEPTH_MAX);
    if (out->makes_tree) {
        out->open[out->depth] = create();
        json_out_value(out, key, out->open[out->depth]);
    } else {
        put_bytes(out, key, brackets, 1);
    }
    out->closers[out->depth++] = brackets[1];
}

void json_out_object(struct json_out *out, const char *key)
{
    open_with(out, key, "{}", json_object);
}

void json_out_array(struct json_out *out, const char *key)
{
    open_with(out, key, "[]", json_array);
}

void json_out_close(struct json_out *out)
{
    FLY_CHECK(out->depth > 0);
    out->depth--;
    if (!out->makes_tree) { /* begin_value has left room */
        out->text[out->size++] = out->closers[out->depth];
    }
}

void json_out_text(struct json_out *out, const char *key, const char *text)
{
    size_t size = 0;

    text = text != NULL ? text : "";
    while (text[size] >= ' ' && text[size] <= '~' && text[size] != '"' && text[size] != '\\') {
        size++;
    }
    if (out->makes_tree || text[size] != '\0' || size >= RPC_TEXT_SIZE) {
        json_out_value(out, key, shape_text(text));
        return;
    }
    char *at = begin_value(out, key, size + 2);
    memcpy(at + 1, text, size);
    at[0] = at[size + 1] = '"';
}

void json_out_text_or_null(struct json_out *out, const char *key, const char *text)
{
    if (text == NULL || text[0] == '\0') {
        json_out_null(out, key);
    } else {
        json_out_text(out, key, text);
    }
}

void json_out_text_if_any(struct json_out *out, const char *key, const char *text)
{
    if (text != NULL && text[0] != '\0') {
        json_out_text(out, key, text);
    }
}

void json_out_labels(struct json_out *out, const char *key, const char *list)
{
    json_out_array(out, key);
    for (const char *at = list; at != NULL && *at != '\0'; at += *at == ',') {
        char label[FLY_MACHINE_LABELS_SIZE];
        const size_t size = strcspn(at, ",");
        *(char *)mempcpy(label, at, size < sizeof label ? size : sizeof label - 1) = '\0';
        json_out_text(out, NULL, label);
        at += size;
    }
    json_out_close(out);
}

void json_out_teams(struct json_out *out, const char *key, const char *labels)
{
    char teams[FLY_TEAMS_SIZE];

    if (labels_have_teams(labels)) {
        json_out_labels(out, key, teams_of_labels(labels, teams));
    }
}

void json_out_number(struct json_out *out, const char *key, uint64_t value)
{
    char digits[20];
    size_t first = sizeof digits;

    value = value <= INT64_MAX ? value : INT64_MAX;
    if (out->makes_tree) {
        json_out_value(out, key, json_integer((json_int_t)value));
        return;
    }
    do {
        digits[--first] = (char)('0' + value % 10);
        value /= 10;
    } while (value != 0);
    put_bytes(out, key, digits + first, sizeof digits - first);
}

static void put_word(struct json_out *out, const char *key, const char *word, json_t *constant)
{
    if (out->makes_tree) {
        json_out_value(out, key, constant);
    } else {
        put_bytes(out, key, word, strlen(word));
    }
}

void json_out_bool(struct json_out *out, const char *key, bool value)
{
    put_word(out, key, value ? "true" : "false", json_boolean(value));
}

void json_out_null(struct json_out *out, const char *key)
{
    put_word(out, key, "null", json_null());
}

void json_out_time(struct json_out *out, const char *key, int64_t unix_ms)
{
    char text[FLY_TIME_TEXT_SIZE];

    fly_time_format(unix_ms, text);
    json_out_text(out, key, text);
}

void json_out_time_or_null(struct json_out *out, const char *key, int64_t unix_ms)
{
    if (unix_ms == 0) {
        json_out_null(out, key);
    } else {
        json_out_time(out, key, unix_ms);
    }
}

void json_out_time_if_any(struct json_out *out, const char *key, int64_t unix_ms)
{
    if (unix_ms != 0) {
        json_out_time(out, key, unix_ms);
    }
}

json_t *json_out_take_tree(struct json_out *out)
{
    FLY_CHECK(out->makes_tree && out->depth == 0);
    if (out->has_failed) {
        json_decref(out->tree);
        return NULL;
    }
    return out->tree;
}

char *json_out_take_text(struct json_out *out)
{
    FLY_CHECK(!out->makes_tree && out->depth == 0);
    if (out->has_failed || out->text == NULL) {
        free(out->text);
        return NULL;
    }
    out->text[out->size] = '\0';
    return out->text;
}
