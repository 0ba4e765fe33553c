/* fly_toml_service - [http_service] and [[services]]: the app's port, replicas and checks. */
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/app_parts.h"
#include "proto/base/check.h"

enum { PORT_MAX = 65535, COUNT_MAX = 1000 };

struct services {
    const struct app_file *file;
    const char *process;
    json_t *checks; /* the candidates for the app's health check */
    bool has_tcp;
};

static void take_port(const struct app_file *file, json_t *service, bool publishes)
{
    struct app *app = file->app;
    const uint32_t port = app_get_number(service, "internal_port", PORT_MAX);

    if (port == 0) {
        return;
    }
    if (app->port == 0 && !fly_toml_is_udp(service)) {
        app->port = port;
        app->raw_port = fly_toml_is_raw(service);
        app_set_place(file, service, "internal_port", "port");
    }
    if (port == app->port || (publishes && fly_toml_is_raw(service))) {
        (void)json_object_del(service, "internal_port");
    } else if (publishes) {
        app_note(file, toml_line(&file->toml, service, "internal_port"),
                 "only port %u is served by the app's name", app->port);
        (void)json_object_del(service, "internal_port");
    } else {
        app_ignore(file, service, "internal_port",
                   "only the port of the first TCP service is served by the app's name");
    }
}

static void take_count(const struct app_file *file, json_t *service)
{
    static const char key[] = "min_machines_running";
    struct app *app = file->app;
    const uint32_t count = app_get_number(service, key, COUNT_MAX);

    if (count != 0 && app->count == 0) {
        app->count = count;
        app_set_place(file, service, key, "count");
    }
    if (count != 0 && count == app->count) {
        (void)json_object_del(service, key);
    } else if (count != 0) {
        app_ignore(file, service, key, "[processes] or an earlier service sets the count");
    }
}

static void list_checks(struct services *s, json_t *service)
{
    static const char *const keys[] = {"checks", "http_checks", "tcp_checks"};
    const uint32_t port = app_get_number(service, "internal_port", PORT_MAX);
    const uint32_t served = s->file->app->port;
    const bool on_port = !fly_toml_is_udp(service) && (served == 0 || port == 0 || port == served);

    for (size_t i = 0; i < FLY_ARRAY_COUNT(keys); i++) {
        json_t *tables = json_object_get(service, keys[i]);
        if (on_port) {
            fly_toml_list_checks(s->checks, tables);
        }
        for (size_t k = 0; !on_port && app_table_at(tables, k) != NULL; k++) {
            app_ignore(s->file, app_table_at(tables, k), NULL,
                       "only the checks of the first TCP service are used");
        }
    }
}

static enum fly_status take_own(struct services *s, json_t *service)
{
    struct app *app = s->file->app;
    const size_t before = app->published.count;
    const enum fly_status status = fly_toml_take_ports(s->file, service);

    list_checks(s, service);
    take_port(s->file, service, app->published.count > before);
    take_count(s->file, service);
    s->has_tcp = s->has_tcp || !fly_toml_is_udp(service);
    return status;
}

/* Another process uses only the ports, for which the file is read again. This marks them as used.
 */
static enum fly_status take_other(const struct app_file *file, json_t *service)
{
    struct app_file copy = *file;

    copy.app = malloc(sizeof *copy.app);
    FLY_CHECK(copy.app != NULL);
    *copy.app = (struct app){.notes = file->app->notes, .wanted = ""};
    const enum fly_status status = fly_toml_take_ports(&copy, service);
    if (copy.app->published.count > 0) {
        (void)app_take_number(service, "internal_port", PORT_MAX);
    }
    free(copy.app);
    app_ignore(file, service, NULL, "only the main process gets requests by the app's name");
    return status;
}

static enum fly_status take_service(struct services *s, json_t *service, bool http)
{
    const struct app *app = s->file->app;
    const bool named = json_array_size(json_object_get(service, "processes")) > 0;
    enum fly_status status = FLY_OK;

    if (fly_toml_applies(app, service, s->process) && (named || app->wanted == NULL)) {
        status = take_own(s, service);
    } else if (fly_toml_names_other(app, service)) {
        status = take_other(s->file, service);
    } else {
        app_ignore(s->file, service, NULL, "no process uses this service");
        return FLY_OK;
    }
    fly_toml_take_handlers(service);
    fly_toml_take_group(s->file, service, s->process, http ? "it gets no requests" : NULL);
    return status;
}

enum fly_status fly_toml_take_services(const struct app_file *file, const char *process)
{
    static const char *const keys[] = {"http_service", "services"};
    struct services s = {.file = file, .process = process, .checks = json_array()};
    struct app *app = file->app;
    enum fly_status status = FLY_OK;

    for (size_t k = 0; k < FLY_ARRAY_COUNT(keys); k++) {
        json_t *tables = json_object_get(file->toml.root, keys[k]);
        for (size_t i = 0; status == FLY_OK && app_table_at(tables, i) != NULL; i++) {
            status = take_service(&s, app_table_at(tables, i), k == 0);
        }
    }
    /* a program with only UDP services has no port to check */
    app->worker = app->worker ||
                  (!s.has_tcp && app->published.count > 0 && strcmp(file->name, "fly.toml") == 0);
    fly_toml_take_checks(file, s.checks, process);
    json_decref(s.checks);
    return status;
}
