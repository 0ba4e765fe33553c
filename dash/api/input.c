#include "dash/api/input.h"

#include <string.h>

#include "proto/base/id.h"
#include "proto/base/reservation.h"

enum { TEXT_MAX = 1000 };

bool input_app_name(struct http_call *call, const char *name)
{
    if (!fly_name_ok(name)) {
        api_refuse_input(
            call, "list apps with GET /v1/apps",
            "invalid app name '%.64s': use 1 to 63 lower-case letters, digits and hyphens", name);
        return false;
    }
    return true;
}

static bool is_text(const json_t *value)
{
    const size_t size = json_string_length(value);

    return size > 0 && size <= TEXT_MAX && json_string_value(value)[0] != '-';
}

static bool is_number(const struct input_field *field, const json_t *value)
{
    return json_is_integer(value) && json_integer_value(value) >= field->min &&
           json_integer_value(value) <= field->max;
}

/* 0: it is no number of cores. */
static uint32_t millicores_of(const json_t *value)
{
    const double cores = json_number_value(value);

    return cores >= (double)MILLICORES_MIN / MILLICORES && cores <= INPUT_CORES_MAX
               ? (uint32_t)(cores * MILLICORES + 0.5)
               : 0;
}

static size_t items_max(const struct input_field *field)
{
    return field->type != INPUT_COUNTS && field->max != 0 ? (size_t)field->max : INPUT_ITEMS_MAX;
}

static bool is_texts(const struct input_field *field, const json_t *array)
{
    bool valid = json_is_array(array) && json_array_size(array) <= items_max(field);

    for (size_t i = 0; valid && i < json_array_size(array); i++) {
        valid = json_is_string(json_array_get(array, i));
    }
    return valid;
}

static bool is_map(const struct input_field *field, json_t *object)
{
    bool valid = json_is_object(object) && json_object_size(object) <= items_max(field);
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(object, name, value)
    {
        valid = valid && name[0] != '\0' &&
                (field->type == INPUT_COUNTS ? is_number(field, value) : json_is_string(value));
    }
    return valid;
}

static bool is_shared(const json_t *value)
{
    return is_text(value) && strncmp(json_string_value(value), "shared", strlen("shared")) == 0;
}

static bool check(struct http_call *call, const struct input_field *field, json_t *value)
{
    const char *name = field->name;
    const long long min = field->min;
    const long long max = field->max;

    if (field->type == INPUT_TEXT && !is_text(value)) {
        api_refuse_input(call, "",
                         "%s must be a string of 1 to %d bytes that does not begin with -", name,
                         TEXT_MAX);
    } else if (field->type == INPUT_ANY_TEXT && !json_is_string(value)) {
        api_refuse_input(call, "", "%s must be a string", name);
    } else if (field->type == INPUT_NUMBER && !is_number(field, value)) {
        api_refuse_input(call, "", "%s must be a whole number from %lld to %lld", name, min, max);
    } else if (field->type == INPUT_CORES && millicores_of(value) == 0) {
        api_refuse_input(call, "", "%s must be a number from 0.01 to %d", name, INPUT_CORES_MAX);
    } else if (field->type == INPUT_NUMBER_OR_SHARED && !is_number(field, value) &&
               !is_shared(value)) {
        api_refuse_input(call, "", "%s must be a whole number from %lld to %lld, or \"shared\"",
                         name, min, max);
    } else if (field->type == INPUT_CORES_OR_SHARED && millicores_of(value) == 0 &&
               !is_shared(value)) {
        api_refuse_input(call, "", "%s must be a number from 0.01 to %d, or \"shared\"", name,
                         INPUT_CORES_MAX);
    } else if (field->type == INPUT_BOOLEAN && !json_is_boolean(value)) {
        api_refuse_input(call, "", "%s must be true or false", name);
    } else if (field->type == INPUT_TEXTS && !is_texts(field, value)) {
        api_refuse_input(call, "", "%s must be an array of at most %zu strings", name,
                         items_max(field));
    } else if (field->type == INPUT_VARIABLES && !is_map(field, value)) {
        api_refuse_input(call, "for example {\"PORT\":\"8080\"}",
                         "%s must be an object that maps at most %zu names to strings", name,
                         items_max(field));
    } else if (field->type == INPUT_COUNTS && !is_map(field, value)) {
        api_refuse_input(call, "for example {\"web\":2,\"worker\":0}",
                         "%s must be an object that maps names to whole numbers from %lld to %lld",
                         name, min, max);
    } else {
        return true;
    }
    return false;
}

static bool check_all(struct http_call *call, json_t *body, const struct input_field *fields,
                      size_t count)
{
    const char *name = NULL;
    json_t *value = NULL;

    if (!json_is_object(body)) {
        api_refuse_input(call, "", "the body must be a JSON object");
        return false;
    }
    json_object_foreach(body, name, value)
    {
        size_t i = 0;
        while (i < count && strcmp(fields[i].name, name) != 0) {
            i++;
        }
        if (i == count) {
            api_refuse_input(call, "see docs/openapi.json for the API reference",
                             "unknown field '%.40s'", name);
            return false;
        }
        if (!check(call, &fields[i], value)) {
            return false;
        }
    }
    return true;
}

json_t *input_body(struct http_call *call, const struct input_field *fields, size_t count)
{
    const struct fly_bytes bytes = http_body(call);
    /* Jansson rejects \u0000 by default, so C strings hold every value completely. */
    json_t *body = bytes.size > 0 ? json_loadb((const char *)bytes.data, bytes.size,
                                               JSON_REJECT_DUPLICATES, NULL)
                                  : json_object();

    if (!check_all(call, body, fields, count)) {
        json_decref(body);
        return NULL;
    }
    return body;
}

uint32_t input_millicores(const json_t *body, const char *name)
{
    return millicores_of(json_object_get(body, name));
}

bool input_has(const json_t *body, const char *name)
{
    return json_object_get(body, name) != NULL;
}

char *input_text(const json_t *body, const char *name)
{
    const char *text = json_string_value(json_object_get(body, name));

    return (char *)(uintptr_t)(text != NULL ? text : "");
}

uint64_t input_number(const json_t *body, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(body, name));
}

size_t input_texts(const json_t *body, const char *name, char *out[static INPUT_ITEMS_MAX])
{
    const json_t *array = json_object_get(body, name);

    for (size_t i = 0; i < json_array_size(array); i++) {
        out[i] = (char *)(uintptr_t)json_string_value(json_array_get(array, i));
    }
    return json_array_size(array);
}
