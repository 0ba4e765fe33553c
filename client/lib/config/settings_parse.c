/* settings_parse - a settings file's text. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "client/lib/config/settings.h"
#include "proto/base/check.h"
#include "proto/base/text.h"

bool settings_add_addr(struct settings *settings, const char *addr)
{
    size_t used = strlen(settings->addr);
    size_t size = strlen(addr);

    if (size == 0 || used + 1 + size >= sizeof settings->addr) {
        return false;
    }
    (void)snprintf(settings->addr + used, sizeof settings->addr - used, "%s%s", used > 0 ? "," : "",
                   addr);
    return true;
}

/* "host:port", or ["host:port", "other:port"]. */
static enum fly_status take_addr(const char *name, const char *key, const json_t *value,
                                 struct settings *out, struct fly_error *error)
{
    size_t count = json_is_array(value) ? json_array_size(value) : 1;
    bool ok = count > 0;

    if (out->addr[0] != '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "%s: addr and edge are the same setting: remove one of them", name);
    }
    for (size_t i = 0; ok && i < count; i++) {
        const json_t *one = json_is_array(value) ? json_array_get(value, i) : value;
        ok = json_is_string(one) && settings_add_addr(out, json_string_value(one));
    }
    return ok ? FLY_OK
              : fly_error_set(
                    error, FLY_INVALID_ARGUMENT,
                    "%s: %s: must be a string of 1 to %zu bytes, or a list of such strings", name,
                    key, sizeof out->addr - 1);
}

bool settings_parse_transport(const char *text, enum settings_transport *out)
{
    if (strcmp(text, "nng") == 0) {
        *out = SETTINGS_TRANSPORT_NNG;
    } else if (strcmp(text, "socket") == 0) {
        *out = SETTINGS_TRANSPORT_SOCKET;
    } else {
        return false;
    }
    return true;
}

static enum fly_status take_key(const char *name, const char *key, const json_t *value,
                                struct settings *out, struct fly_error *error)
{
    const struct {
        const char *key;
        char *to;
        size_t max;
    } known[] = {
        {"token", out->token, sizeof out->token},
        {"token_file", out->token_file, sizeof out->token_file},
        {"ca", out->ca, sizeof out->ca},
    };

    if (strcmp(key, "addr") == 0 || strcmp(key, "edge") == 0) {
        return take_addr(name, key, value, out, error);
    }
    if (strcmp(key, "transport") == 0) {
        return json_is_string(value) &&
                       settings_parse_transport(json_string_value(value), &out->transport)
                   ? FLY_OK
                   : fly_error_set(error, FLY_INVALID_ARGUMENT,
                                   "%s: transport: must be nng or socket", name);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(known); i++) {
        if (!fly_text_same_name(key, known[i].key)) {
            continue;
        }
        if (known[i].to[0] != '\0') {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s: %s is set twice", name,
                                 known[i].key);
        }
        if (!json_is_string(value) || json_string_length(value) == 0 ||
            json_string_length(value) >= known[i].max) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "%s: %s: must be a string of 1 to %zu bytes", name, key,
                                 known[i].max - 1);
        }
        (void)fly_copy_string(known[i].to, known[i].max, json_string_value(value));
        return FLY_OK;
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "%s: '%.40s' is not a setting (addr, token, token_file, ca, transport)",
                         name, key);
}

enum fly_status settings_parse(struct fly_bytes text, const char *name, struct settings *out,
                               struct fly_error *error)
{
    struct settings parsed = {0};
    json_error_t where;
    json_t *root = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, &where);
    enum fly_status status = FLY_OK;
    const char *key;
    json_t *value;

    if (root == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s:%d:%d: invalid JSON", name,
                             where.line, where.column);
    }
    if (!json_is_object(root)) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "%s: expected a JSON object", name);
    }
    if (status == FLY_OK) {
        json_object_foreach(root, key, value)
        {
            status = take_key(name, key, value, &parsed, error);
            if (status != FLY_OK) {
                break;
            }
        }
    }
    json_decref(root);
    if (status == FLY_OK) {
        *out = parsed;
    }
    return status;
}
