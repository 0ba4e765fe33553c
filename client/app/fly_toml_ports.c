/*
 * fly_toml_ports - published ports and HTTP/2: the ports of a service, and the keys `publish`,
 * `private` and `http2` of flylight.toml.
 */
#include <stdio.h>
#include <string.h>

#include "client/app/app_parts.h"
#include "proto/base/check.h"
#include "proto/model/ports/published.h"

enum { PORT_MAX = 65535 };

static enum fly_status add(const struct app_file *file, unsigned line, const char *text)
{
    struct fly_error error;

    return published_add(&file->app->published, text, &error) == FLY_OK
               ? FLY_OK
               : app_refuse(file, line, "%s", error.text);
}

static enum fly_status take_switch(const struct app_file *file, json_t *table, const char *key,
                                   bool *out)
{
    const unsigned line = toml_line(&file->toml, table, key);
    json_t *value = app_take(table, key);
    const bool valid = value == NULL || json_is_boolean(value);

    *out = *out || json_is_true(value);
    json_decref(value);
    return valid ? FLY_OK : app_refuse(file, line, "%s must be true or false", key);
}

static enum fly_status take_http_options(const struct app_file *file, json_t *table)
{
    json_t *options = json_object_get(table, "http_options");

    if (!json_is_object(options)) {
        return FLY_OK;
    }
    const enum fly_status status = take_switch(file, options, "h2_backend", &file->app->http2);
    app_note_rest(file, options);
    (void)json_object_del(table, "http_options");
    return status;
}

static bool has_handler(const json_t *port, const char *name)
{
    const json_t *handlers = json_object_get(port, "handlers");

    for (size_t i = 0; i < json_array_size(handlers); i++) {
        const char *handler = json_string_value(json_array_get(handlers, i));
        if (handler != NULL && strcmp(handler, name) == 0) {
            return true;
        }
    }
    return false;
}

/* A handler that changes the bytes, so that the program would get what it does not expect. */
static const char *unsupported_handler(const json_t *port)
{
    static const char *const names[] = {"tls", "pg_tls", "proxy_proto", "edge_http"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (has_handler(port, names[i])) {
            return names[i];
        }
    }
    return NULL;
}

static enum fly_status take_one(const struct app_file *file, json_t *table, uint32_t target,
                                bool udp)
{
    const bool range = json_object_get(table, "start_port") != NULL;
    const unsigned line = toml_line(&file->toml, table, range ? "start_port" : "port");
    const uint32_t first = app_take_number(table, range ? "start_port" : "port", PORT_MAX);
    const uint32_t last = range ? app_take_number(table, "end_port", PORT_MAX) : first;
    const char *handler = unsupported_handler(table);
    char text[64];

    if (line == 0) {
        return FLY_OK;
    }
    if (first == 0 || last < first) {
        app_note(file, line, "an entry of ports is ignored: it needs a port from 1 to %d",
                 PORT_MAX);
    } else if (!udp && !range && (first == 80 || first == 443)) { /* the proxy has these */
        if (!has_handler(table, "http")) {
            app_note(file, line, "port %u is served as HTTP, by the app's name", first);
        }
    } else if (handler != NULL) {
        app_note(file, line, "port %u is not published: the handler %s is not supported", first,
                 handler);
    } else {
        (void)snprintf(text, sizeof text, target != 0 ? "%u-%u:%u" : "%u-%u", first, last, target);
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "/%s",
                       published_protocol(udp));
        return add(file, line, text);
    }
    return FLY_OK;
}

bool fly_toml_is_udp(const json_t *service)
{
    const char *protocol = json_string_value(json_object_get(service, "protocol"));

    return protocol != NULL && strcmp(protocol, "udp") == 0;
}

bool fly_toml_is_raw(const json_t *service)
{
    const json_t *ports = json_object_get(service, "ports");
    bool raw = json_array_size(ports) > 0;

    for (size_t i = 0; i < json_array_size(ports); i++) {
        raw = raw && !has_handler(json_array_get(ports, i), "http");
    }
    return raw;
}

enum fly_status fly_toml_take_ports(const struct app_file *file, json_t *service)
{
    json_t *copy = json_copy(service); /* the caller still needs internal_port */
    const uint32_t target = app_take_number(copy, "internal_port", PORT_MAX);
    const json_t *ports = json_object_get(service, "ports");
    enum fly_status status = take_http_options(file, service);

    json_decref(copy);
    for (size_t i = 0; status == FLY_OK && i < json_array_size(ports); i++) {
        json_t *port = json_array_get(ports, i);
        status = take_one(file, port, target, fly_toml_is_udp(service));
        status = status == FLY_OK ? take_http_options(file, port) : status;
    }
    return status;
}

enum fly_status fly_toml_take_publishing(const struct app_file *file)
{
    json_t *root = file->toml.root;
    const unsigned line = toml_line(&file->toml, root, "publish");
    json_t *list = app_take(root, "publish");
    static const char usage[] = "publish must be a list such as [\"1883:1883\", \"53:53/udp\"]";
    enum fly_status status = list == NULL || json_is_array(list)
                                 ? take_switch(file, root, "private", &file->app->unpublished)
                                 : app_refuse(file, line, usage);
    char number[32];

    status = status == FLY_OK ? take_switch(file, root, "http2", &file->app->http2) : status;
    if (status == FLY_OK && file->app->unpublished && json_array_size(list) > 0) {
        status = app_refuse(file, line, "a private app cannot publish ports");
    }
    for (size_t i = 0; status == FLY_OK && file->app->wanted == NULL && i < json_array_size(list);
         i++) {
        const json_t *entry = json_array_get(list, i);
        (void)snprintf(number, sizeof number, "%lld", (long long)json_integer_value(entry));
        status = json_is_string(entry)    ? add(file, line, json_string_value(entry))
                 : json_is_integer(entry) ? add(file, line, number)
                                          : app_refuse(file, line, usage);
    }
    json_decref(list);
    return status;
}
