/*
 * fly_toml - fly.toml as its users have it (https://fly.io/docs/reference/configuration/), and
 * flylight.toml, which has the same words.
 *
 * What is known is taken out of its table. What is left there is told, so that nobody believes in a
 * key that does nothing.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/app/app_parts.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/app_cron.h"
#include "proto/model/cron.h"

enum { PORT_MAX = 65535, COUNT_MAX = 1000 };

/* Keys that another platform needs, or that hold here anyway: nobody misses them. */
static const char *const needless[] = {
    "processes",
    "protocol",
    "auto_start_machines",
    "grace_period",
    "interval",
    "timeout",
    "restart_limit",
    "type",
    "handlers",
    "cpu_kind",
    "min_machines_running",
    "method",
    "strategy",
    "script_checks",
    "port",
    "auto_rollback",
    "wait_timeout",
    "console_command",
    "persist_rootfs",
    "cpus",
    "size",
    "memory_mb",
    "dockerfile",
    "ignorefile",
    "scheduled_snapshots",
    "snapshot_retention",
};

/* Keys without an effect here, and what holds instead. */
static const struct {
    const char *key;
    const char *instead;
} others[] = {
    {"force_https", "HTTP redirects to HTTPS only at a domain: see 'flyrpc domains add'"},
    {"sleep", "this key takes effect only above the first table, or in the service"},
    {"kill_signal", "this key takes effect only above the first table"},
    {"kill_timeout", "this key takes effect only above the first table"},
    {"swap_size_mb", "VMs have no swap"},
    {"concurrency", "requests per replica are not limited"},
    {"statics", "the program must serve these files itself"},
    {"files", "the program does not get these files"},
    {"args", "build arguments are not supported"},
    {"builder", "buildpacks are not supported: write a Procfile or a Dockerfile"},
    {"buildpacks", "buildpacks are not supported: write a Procfile or a Dockerfile"},
    {"schedule", "use [cron] to run commands on a schedule"},
    {"cron", "cron must be a table: [cron], followed by entries such as clean = \"0 3 * * * node "
             "clean.js\""},
};

static bool is_needless(const char *key, const json_t *value)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(needless); i++) {
        if (strcmp(needless[i], key) == 0) {
            return true;
        }
    }
    const char *text = json_string_value(value);
    return json_is_false(value) || (text != NULL && strcmp(text, "off") == 0);
}

static void note_rest(const struct app_file *file, json_t *table)
{
    const char *key = NULL;
    const json_t *value = NULL;
    void *next = NULL;

    json_object_foreach_safe(table, next, key, value)
    {
        const unsigned line = toml_line(&file->toml, table, key);
        size_t i = 0;
        while (i < FLY_ARRAY_COUNT(others) && strcmp(others[i].key, key) != 0) {
            i++;
        }
        const bool known = is_needless(key, value) || i < FLY_ARRAY_COUNT(others);
        if (known && !is_needless(key, value)) {
            app_note(file, line, "%s: %s", key, others[i].instead);
        }
        if (known) {
            (void)json_object_del(table, key);
        }
    }
    app_note_rest(file, table);
}

/* A table, or the first of several: both are written. `table` owns it still. */
static json_t *first(json_t *value)
{
    return json_is_array(value) ? json_array_get(value, 0) : value;
}

/* Whether a table's `processes` allow it for this process ("": the main one, which has no name in
 * this file). */
static bool applies(const struct app *app, const json_t *table, const char *process)
{
    const json_t *names = json_object_get(table, "processes");

    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (name != NULL && (process[0] != '\0' ? strcasecmp(name, process) == 0
                                                : json_object_get(app->others, name) == NULL)) {
            return true;
        }
    }
    return json_array_size(names) == 0;
}

/* Of one or several tables, the first that names the process, or else that applies to it. */
static json_t *first_for(const struct app *app, json_t *tables, const char *process)
{
    json_t *general = NULL;
    json_t *table = first(tables);

    for (size_t i = 1; table != NULL; table = json_array_get(tables, i++)) {
        if (json_array_size(json_object_get(table, "processes")) == 0) {
            general = general != NULL ? general : table;
        } else if (applies(app, table, process)) {
            return table;
        }
    }
    return general;
}

static void take_port(const struct app_file *file, json_t *table)
{
    const unsigned line = toml_line(&file->toml, table, "internal_port");
    const uint32_t port = app_take_number(table, "internal_port", PORT_MAX);

    if (port == 0 && line != 0) {
        app_note(file, line, "invalid internal_port is ignored: must be 1 to %d", PORT_MAX);
    } else if (file->app->port == 0) {
        file->app->port = port;
        file->app->raw_port = fly_toml_is_raw(table);
    } else if (port != 0 && port != file->app->port && !fly_toml_is_raw(table)) {
        app_note(file, line, "only port %u is served by the app's name", file->app->port);
    }
}

static void take_checks(const struct app_file *file, json_t *table, const char *key)
{
    json_t *checks = app_take(table, key);
    json_t *check = first(checks);

    for (size_t i = 1; check != NULL; check = json_array_get(checks, i++)) {
        if (json_object_size(check) > 0) {
            fly_toml_take_check(file, check);
        }
        note_rest(file, check);
    }
    json_decref(checks);
}

/* [checks.NAME] */
static void take_named_checks(const struct app_file *file, const char *process)
{
    json_t *checks = json_object_get(file->toml.root, "checks");
    const char *name = NULL;
    json_t *check = NULL;
    void *next = NULL;

    json_object_foreach_safe(checks, next, name, check)
    {
        if (json_is_object(check) && strcmp(name, "headers") != 0 &&
            applies(file->app, check, process)) {
            take_checks(file, checks, name);
        }
    }
}

/* The first TCP service gives the port, the health check and the count. */
static void take_service(const struct app_file *file, json_t *service, bool is_first)
{
    static const char *const checks[] = {"checks", "http_checks", "tcp_checks"};
    json_t *ports = json_object_get(service, "ports");

    if (!fly_toml_is_udp(service)) {
        take_port(file, service);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(checks); i++) {
        if (is_first) {
            take_checks(file, service, checks[i]);
        } else if (json_object_get(service, checks[i]) != NULL) {
            app_note(file, toml_line(&file->toml, service, checks[i]),
                     "only the checks of the first TCP service are used");
            (void)json_object_del(service, checks[i]);
        }
    }
    for (size_t i = 0; i < json_array_size(ports); i++) {
        note_rest(file, json_array_get(ports, i));
    }
    (void)json_object_del(service, "ports");
    (void)json_object_del(service, "internal_port");
    const uint32_t count = app_take_number(service, "min_machines_running", COUNT_MAX);
    file->app->count = file->app->count != 0 ? file->app->count : count;
    note_rest(file, service);
}

static enum fly_status take_services(const struct app_file *file, const char *key,
                                     const char *process)
{
    json_t *services = app_take(file->toml.root, key);
    json_t *service = first(services);
    enum fly_status status = FLY_OK;
    bool has_tcp = false;

    for (size_t i = 1; status == FLY_OK && json_is_object(service);
         service = json_array_get(services, i++)) {
        const bool named = json_array_size(json_object_get(service, "processes")) > 0;
        if (applies(file->app, service, process) && (named || file->app->wanted == NULL)) {
            const bool tcp = !fly_toml_is_udp(service);
            status = fly_toml_take_ports(file, service);
            take_service(file, service, tcp && !has_tcp);
            has_tcp = has_tcp || tcp;
        }
    }
    /* a program with only UDP services has no port to check */
    file->app->worker =
        file->app->worker || (file->app->port == 0 && !has_tcp && file->app->published.count > 0 &&
                              services != NULL && strcmp(file->name, "fly.toml") == 0);
    json_decref(services);
    return status;
}

static void take_vm(const struct app_file *file, const char *process)
{
    struct app *app = file->app;
    json_t *vms = app_take(file->toml.root, "vm");
    json_t *vm = first_for(app, vms, process);

    if (json_is_object(vm)) {
        const uint64_t memory_mb = app_take_memory(vm, "memory_mb");
        const uint64_t memory = app_take_memory(vm, "memory");
        if (app->memory_bytes == 0) { /* else [processes.NAME] has set it */
            app->memory_bytes = memory != 0 ? memory : memory_mb;
        }
        app_take_cpus(app, vm);
        note_rest(file, vm);
    }
    json_decref(vms);
}

/* A table, or several: fly.io's volumes have names with "_". */
static void take_mount(const struct app_file *file, json_t *mount, const char *process)
{
    char source[FLY_NAME_SIZE];
    char path[APP_WORD_SIZE];
    char size[32];

    if (file->app->wanted != NULL && json_array_size(json_object_get(mount, "processes")) == 0) {
        return; /* it belongs to the main process */
    }
    if (!applies(file->app, mount, process)) {
        const char *owner = json_string_value(first(json_object_get(mount, "processes")));
        if (owner == NULL || json_object_get(file->app->others, owner) == NULL) {
            app_note(file, toml_line(&file->toml, mount, "processes"),
                     "this volume is not for the process %s", process);
        }
        return;
    }
    if (!app_take_text(mount, "source", source, sizeof source) ||
        !app_take_text(mount, "destination", path, sizeof path) || path[0] != '/') {
        app_note(file, toml_line(&file->toml, file->toml.root, "mounts"),
                 "a volume needs a source and a destination, such as source = \"data\" and "
                 "destination = \"/data\": this volume is ignored");
        return;
    }
    for (char *at = strpbrk(source, "_."); at != NULL; at = strpbrk(at, "_.")) {
        *at = '-';
    }
    const bool sized = app_take_text(mount, "initial_size", size, sizeof size);
    FLY_CHECK(json_array_append_new(file->app->mounts,
                                    json_sprintf("%s:%s%s%s", source, path, sized ? ":" : "",
                                                 sized ? size : "")) == 0);
    note_rest(file, mount);
}

static void take_mounts(const struct app_file *file, const char *process)
{
    json_t *mounts = app_take(file->toml.root, "mounts");
    json_t *mount = NULL;
    size_t i = 0;

    json_array_foreach(mounts, i, mount)
    {
        take_mount(file, mount, process);
    }
    if (json_is_object(mounts)) {
        take_mount(file, mounts, process);
    }
    json_decref(mounts);
}

static void take_build(const struct app_file *file)
{
    struct app *app = file->app;
    json_t *build = app_take(file->toml.root, "build");

    if (app->kind == APP_IMAGE && build != NULL) {
        app_note(file, toml_line(&file->toml, file->toml.root, "build"),
                 "[build] is ignored: the main process has its own image");
        json_object_clear(build);
    } else if (app->kind != APP_IMAGE &&
               app_take_text(build, "image", app->image, sizeof app->image) &&
               app->image[0] != '\0') {
        app->kind = APP_IMAGE;
        (void)snprintf(app->why, sizeof app->why, "%s: build.image", file->name);
    }
    if (app_take_text(build, "dockerfile", app->build, sizeof app->build) &&
        app->build[0] != '\0' && app->kind != APP_IMAGE) {
        app->kind = APP_BUILD;
        (void)snprintf(app->why, sizeof app->why, "%s: build.dockerfile", file->name);
    }
    fly_toml_take_build_settings(file, build);
    if (build != NULL) {
        note_rest(file, build);
    }
    json_decref(build);
}

/* "0 3 * * * node clean.js", or "@daily node clean.js". */
static enum fly_status take_entry(const struct app_file *file, unsigned line, const char *name,
                                  const char *text)
{
    char times[APP_QUEUE_SIZE];
    const char *command = text + strspn(text, " \t");
    struct cron cron;

    text = command;
    for (int words = *text == '@' ? 1 : 5; words > 0; words--) {
        command += strspn(command, " \t");
        command += strcspn(command, " \t\n");
    }
    const int size = snprintf(times, sizeof times, "%.*s", (int)(command - text), text);
    command += strspn(command, " \t\n");
    if (!app_cron_name_ok(name)) {
        return app_refuse(file, line, "an entry name must be at most 32 letters, digits and _");
    }
    if (size >= APP_QUEUE_SIZE || !cron_parse(times, &cron) || *command == '\0' ||
        strlen(command) >= APP_TEXT_SIZE) {
        return app_refuse(file, line,
                          "%s must be a schedule and a command, such as \"0 3 * * * node "
                          "clean.js\" or \"@daily node clean.js\"",
                          name);
    }
    FLY_CHECK(json_object_set_new(file->app->cron, name, json_sprintf("%s\n%s", times, command)) ==
              0);
    return FLY_OK;
}

static enum fly_status take_cron(const struct app_file *file)
{
    const bool there = json_is_object(json_object_get(file->toml.root, "cron"));
    json_t *table = there ? app_take(file->toml.root, "cron") : NULL;
    enum fly_status status = FLY_OK;
    const char *name = NULL;
    json_t *entry = NULL;

    json_object_foreach(table, name, entry)
    {
        if (status == FLY_OK) {
            status = take_entry(file, toml_line(&file->toml, table, name), name,
                                json_is_string(entry) ? json_string_value(entry) : "");
        }
    }
    json_decref(table);
    return status;
}

static enum fly_status take_stop(const struct app_file *file, const char *key, char *out,
                                 size_t max)
{
    const unsigned line = toml_line(&file->toml, file->toml.root, key);

    return line == 0 || (app_take_text(file->toml.root, key, out, max) && out[0] != '\0')
               ? FLY_OK
               : app_refuse(
                     file, line,
                     "%s is invalid: write kill_timeout = \"30s\" or kill_signal = \"SIGINT\"",
                     key);
}

enum fly_status fly_toml_read(struct app_file *file)
{
    json_t *root = file->toml.root;
    struct app *app = file->app;
    char process[FLY_NAME_SIZE] = "";
    enum fly_status status = fly_toml_take_release(file);

    status = status == FLY_OK
                 ? take_stop(file, "kill_timeout", app->kill_timeout, sizeof app->kill_timeout)
                 : status;
    status = status == FLY_OK
                 ? take_stop(file, "kill_signal", app->kill_signal, sizeof app->kill_signal)
                 : status;
    /* fly.io sends no requests to an app without a service */
    file->app->worker = strcmp(file->name, "fly.toml") == 0 &&
                        json_object_get(root, "services") == NULL &&
                        json_object_get(root, "http_service") == NULL;
    app_take_name(file, file->toml.root, "app");
    (void)app_take_text(root, "primary_region", file->app->region, sizeof file->app->region);
    app_take_variables(file, app_take(root, "env"));
    status = status == FLY_OK ? fly_toml_take_processes(file, process) : status;
    status = status == FLY_OK ? fly_toml_take_sleep(file) : status;
    take_build(file);
    take_vm(file, process);
    status = status == FLY_OK ? fly_toml_take_publishing(file) : status;
    status = status == FLY_OK ? take_services(file, "http_service", process) : status;
    status = status == FLY_OK ? take_services(file, "services", process) : status;
    take_named_checks(file, process);
    take_checks(file, root, "checks");
    take_mounts(file, process);
    for (size_t i = 0; i < 2; i++) {
        json_t *table = app_take(root, i == 0 ? "deploy" : "experimental");
        note_rest(file, first(table));
        json_decref(table);
    }
    status = status == FLY_OK ? take_cron(file) : status;
    note_rest(file, root);
    return status;
}
