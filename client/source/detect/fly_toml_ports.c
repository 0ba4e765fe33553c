/*
 * fly_toml_ports - published ports and HTTP/2: the ports of a service, and the key `publish` of
 * flylight.toml.
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/source/detect/app_parts.h"
#include "proto/base/check.h"
#include "proto/model/ports/published.h"

enum { PORT_MAX = 65535 };

static enum fly_status add(const struct app_file *file, unsigned line, const char *text)
{
    struct fly_error error;

    return published_add(&file->app->published, text, &error) == FLY_OK
               ? FLY_OK
               : app_file_refuse(file, line, "%s", error.text);
}

static enum fly_status take_http_options(const struct app_file *file, json_t *table)
{
    json_t *options = json_object_get(table, "http_options");

    return file->app->wanted == NULL ? fly_toml_take_scalar(file, options, "h2_backend", "http2")
                                     : FLY_OK;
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
    const uint32_t first = app_get_number(table, range ? "start_port" : "port", PORT_MAX);
    const uint32_t last = range ? app_get_number(table, "end_port", PORT_MAX) : first;
    const char *handler = unsupported_handler(table);
    char text[64];

    if (first == 0 || last < first) {
        app_ignore(file, table, NULL, "an entry of ports needs a port from 1 to 65535");
        return FLY_OK;
    }
    (void)json_object_del(table, range ? "start_port" : "port");
    if (range) {
        (void)json_object_del(table, "end_port");
        app_ignore(file, table, "port", "start_port overrides it");
    } else {
        app_ignore(file, table, "end_port", "start_port is missing");
    }
    if (!udp && !range && (first == 80 || first == 443)) { /* the proxy has these */
        if (file->app->wanted != NULL) {
            app_note(file, line, "port %u is served only for the main process", first);
        } else if (!has_handler(table, "http")) {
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

void fly_toml_take_handlers(json_t *service)
{
    static const char *const known[] = {"http", "tls", "pg_tls", "proxy_proto", "edge_http"};
    json_t *port = NULL;

    for (size_t i = 0; (port = app_table_at(json_object_get(service, "ports"), i)) != NULL; i++) {
        size_t count = 0;
        for (size_t k = 0; k < FLY_ARRAY_COUNT(known); k++) {
            count += has_handler(port, known[k]);
        }
        if (count > 0 && count == json_array_size(json_object_get(port, "handlers"))) {
            (void)json_object_del(port, "handlers");
        }
    }
}

bool fly_toml_is_udp(const json_t *service)
{
    const char *protocol = json_string_value(json_object_get(service, "protocol"));

    return protocol != NULL && strcasecmp(protocol, "udp") == 0;
}

bool fly_toml_is_raw(const json_t *service)
{
    json_t *ports = json_object_get(service, "ports");
    bool raw = app_table_at(ports, 0) != NULL;

    for (size_t i = 0; app_table_at(ports, i) != NULL; i++) {
        raw = raw && !has_handler(app_table_at(ports, i), "http");
    }
    return raw;
}

enum fly_status fly_toml_take_ports(const struct app_file *file, json_t *service)
{
    const uint32_t target = app_get_number(service, "internal_port", PORT_MAX);
    json_t *ports = json_object_get(service, "ports");
    enum fly_status status = take_http_options(file, service);

    for (size_t i = 0; status == FLY_OK && app_table_at(ports, i) != NULL; i++) {
        json_t *port = app_table_at(ports, i);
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
    enum fly_status status =
        list == NULL || json_is_array(list) ? FLY_OK : app_file_refuse(file, line, usage);
    char number[32];

    if (status == FLY_OK && app_turns_on(file->app, "private") && json_array_size(list) > 0) {
        status = app_file_refuse(file, line, "a private app cannot publish ports");
    }
    for (size_t i = 0; status == FLY_OK && file->app->wanted == NULL && i < json_array_size(list);
         i++) {
        const json_t *entry = json_array_get(list, i);
        (void)snprintf(number, sizeof number, "%lld", (long long)json_integer_value(entry));
        status = json_is_string(entry)    ? add(file, line, json_string_value(entry))
                 : json_is_integer(entry) ? add(file, line, number)
                                          : app_file_refuse(file, line, usage);
    }
    json_decref(list);
    return status;
}
