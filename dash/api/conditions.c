#include "dash/api/conditions.h"

#include <stdio.h>

bool api_take_list(struct http_call *call, const char *name, const json_t *value, char *out,
                   size_t size)
{
    const size_t count = json_is_array(value) ? json_array_size(value) : 1;

    out[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        const char *item =
            json_string_value(json_is_array(value) ? json_array_get(value, i) : value);
        if (item == NULL || item[0] == '\0' || !fly_append_string(out, size, i > 0 ? "," : "") ||
            !fly_append_string(out, size, item)) {
            api_refuse_input(
                call, "",
                "%s must be an array of non-empty strings, with at most %zu characters in total",
                name, size - 1);
            return false;
        }
    }
    return true;
}

bool api_take_labels(struct http_call *call, const char *name, const json_t *value,
                     char out[static FLY_LABELS_SIZE])
{
    if (!api_take_list(call, name, value, out, FLY_LABELS_SIZE)) {
        return false;
    }
    if (out[0] != '\0' && !labels_ok(out)) {
        api_refuse_input(call, "",
                         "%s: labels must be unique, and made of letters, digits and ._=/:-", name);
        return false;
    }
    return true;
}

bool api_check_where(struct http_call *call, const char *where)
{
    char sorted[FLY_WHERE_SIZE];
    struct fly_error error;

    if (where[0] == '\0') {
        return true;
    }
    if (where_parse(where, sorted, &error) != FLY_OK) {
        api_refuse_input(call, "for example, gpu=a100,rack!=3", "where: %s", error.text);
        return false;
    }
    return true;
}
