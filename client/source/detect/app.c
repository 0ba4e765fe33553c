#include "client/source/detect/app.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/note_folds.h"
#include "client/lib/input/nametext.h"
#include "client/source/detect/app_parts.h"
#include "proto/base/check.h"
#include "proto/base/reservation.h"
#include "proto/base/small_file.h"
#include "proto/base/time.h"

enum { CORES_MAX = 1024 };

void app_init(struct app *app)
{
    *app = (struct app){.processes = json_object(),
                        .env = json_object(),
                        .cron = json_object(),
                        .mounts = json_array(),
                        .notes = json_array(),
                        .folds = json_object(),
                        .habits = json_object(),
                        .places = json_object(),
                        .settings = json_object(),
                        .scalars = json_object()};
    FLY_CHECK(app->processes != NULL && app->env != NULL && app->cron != NULL &&
              app->mounts != NULL && app->notes != NULL && app->places != NULL);
}

void app_fini(struct app *app)
{
    json_decref(app->processes);
    json_decref(app->build_settings);
    json_decref(app->env);
    json_decref(app->cron);
    json_decref(app->check.headers);
    json_decref(app->mounts);
    json_decref(app->notes);
    json_decref(app->folds);
    json_decref(app->habits);
    json_decref(app->places);
    json_decref(app->settings);
    json_decref(app->scalars);
}

/* "fly.toml:12: " */
static int put_place(const struct app_file *file, unsigned line, char *out, size_t max)
{
    return line == 0 ? snprintf(out, max, "%.200s: ", file->name)
                     : snprintf(out, max, "%s:%u: ", file->name, line);
}

/* A text that is not UTF-8, or was cut within a character, is reduced to ASCII. */
static json_t *valid_string(char *text)
{
    json_t *string = json_string(text);

    for (char *at = text; string == NULL && *at != '\0'; at++) {
        *at = (unsigned char)*at > 0x7f ? '?' : *at;
    }
    return string != NULL ? string : json_string(text);
}

void app_note(const struct app_file *file, unsigned line, const char *format, ...)
{
    char text[FLY_ERROR_TEXT_SIZE];
    va_list arguments;
    const int size = put_place(file, line, text, sizeof text);

    va_start(arguments, format);
    (void)vsnprintf(text + size, sizeof text - (size_t)size, format, arguments);
    va_end(arguments);
    FLY_CHECK(json_array_append_new(file->app->notes, valid_string(text)) == 0);
}

void app_fold_note(const struct app_file *file, const char *name)
{
    const json_t *notes = file->app->notes;

    note_folds_add(file->app->folds,
                   json_string_value(json_array_get(notes, json_array_size(notes) - 1)),
                   (struct note_fold){file->name, FOLD_IGNORED, name});
}

bool app_follows(struct app *app, const char *rule)
{
    if (app->is_new) {
        (void)json_object_set_new(app->habits, rule, json_true());
    }
    return json_is_true(json_object_get(app->habits, rule));
}

void app_set_place_at(const struct app_file *file, unsigned line, const char *key,
                      const char *setting)
{
    char text[APP_WORD_SIZE];

    (void)snprintf(text, sizeof text, "%s:%u: %.64s", file->name, line, key);
    FLY_CHECK(json_object_set_new(file->app->places, setting, valid_string(text)) == 0);
}

void app_set_place(const struct app_file *file, const json_t *table, const char *key,
                   const char *setting)
{
    const unsigned line = toml_line(&file->toml, table, key);

    if (line != 0) {
        app_set_place_at(file, line, key, setting);
    }
}

enum fly_status app_file_refuse(const struct app_file *file, unsigned line, const char *format, ...)
{
    char text[FLY_ERROR_TEXT_SIZE];
    va_list arguments;
    const int size = put_place(file, line, text, sizeof text);

    va_start(arguments, format);
    (void)vsnprintf(text + size, sizeof text - (size_t)size, format, arguments);
    va_end(arguments);
    return fly_error_set(file->error, FLY_INVALID_ARGUMENT, "%s", text);
}

void app_set_basis(struct app *app, enum app_basis basis, const char *format, ...)
{
    va_list arguments;

    app->basis = basis;
    va_start(arguments, format);
    (void)vsnprintf(app->why, sizeof app->why, format, arguments);
    va_end(arguments);
}

bool app_is_from_package(const struct app *app)
{
    return app->basis == APP_BY_PACKAGE || app->basis == APP_BY_SVELTEKIT ||
           app->basis == APP_BY_VITEPRESS;
}

void app_start(struct app *app, enum app_basis basis, const char *why, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const int size = vsnprintf(app->start, sizeof app->start, format, arguments);
    va_end(arguments);
    if (size > 0 && size < (int)sizeof app->start) {
        app->kind = APP_PROGRAM;
        app_set_basis(app, basis, "%s", why);
    }
}

enum fly_status app_set_release(const struct app_file *file, unsigned line, const char *command)
{
    struct app *app = file->app;

    if (command[0] == '\0') {
        return FLY_OK;
    }
    if (strlen(command) >= sizeof app->release) {
        return app_file_refuse(file, line,
                               "the release command exceeds %zu bytes: put it into a script",
                               sizeof app->release - 1);
    }
    if (app->release[0] != '\0' && strcmp(app->release, command) != 0) {
        return app_file_refuse(
            file, line,
            "the app already has the release command '%.60s': remove one, or join them with &&",
            app->release);
    }
    (void)snprintf(app->release, sizeof app->release, "%s", command);
    app->release_uses_entrypoint |= strcmp(file->name, "fly.toml") == 0;
    return FLY_OK;
}

bool app_has_command(const struct app *app, const char *command)
{
    return app->command != NULL && command != NULL && strcmp(app->command, command) == 0;
}

const char *app_script_command(const char *script)
{
    static const char marker[] = "|| exec \"$@\"; ";
    static const char exec[] = "exec env ";
    const char *at = strstr(script, marker);

    if (at == NULL) {
        return NULL;
    }
    at += strlen(marker);
    return strncmp(at, exec, strlen(exec)) == 0 ? at + strlen(exec) : at;
}

json_t *app_take(json_t *table, const char *key)
{
    json_t *value = json_incref(json_object_get(table, key));

    (void)json_object_del(table, key);
    return value;
}

bool app_value_text(const json_t *value, char *out, size_t max)
{
    const int size =
        json_is_string(value)    ? snprintf(out, max, "%s", json_string_value(value))
        : json_is_integer(value) ? snprintf(out, max, "%lld", json_integer_value(value))
        : json_is_real(value)    ? snprintf(out, max, "%.15g", json_real_value(value))
        : json_is_boolean(value) ? snprintf(out, max, "%s", json_is_true(value) ? "true" : "false")
                                 : -1;

    if (size < 0 || (size_t)size >= max) {
        out[0] = '\0';
        return false;
    }
    return true;
}

/* Returns `valid`. */
static bool remove_if(bool valid, json_t *table, const char *key)
{
    if (valid) {
        (void)json_object_del(table, key);
    }
    return valid;
}

bool app_take_text(json_t *table, const char *key, char *out, size_t max)
{
    const json_t *value = json_object_get(table, key);

    return remove_if(app_value_text(json_is_boolean(value) ? NULL : value, out, max), table, key);
}

void app_take_name(const struct app_file *file, json_t *table, const char *key)
{
    const unsigned line = toml_line(&file->toml, table, key);
    struct fly_error why = {0};
    char name[APP_WORD_SIZE];

    app_set_place(file, table, key, "name");
    if (app_take_text(table, key, name, sizeof name) &&
        nametext_read(name, file->app->name, &why) != FLY_OK) {
        app_note(file, line, "%s: %s", key, why.text);
        file->app->name[0] = '\0';
    }
}

uint32_t app_get_number(const json_t *table, const char *key, uint32_t max)
{
    char text[16];
    const bool there = app_value_text(json_object_get(table, key), text, sizeof text);
    const unsigned long long number =
        there && text[strspn(text, "0123456789")] == '\0' ? strtoull(text, NULL, 10) : 0;

    return number <= max ? (uint32_t)number : 0;
}

uint32_t app_take_number(json_t *table, const char *key, uint32_t max)
{
    const uint32_t number = app_get_number(table, key, max);

    return remove_if(number != 0, table, key) ? number : 0;
}

uint32_t app_take_millicores(json_t *table, const char *key)
{
    char text[32];
    uint64_t millicores = 0;
    const bool valid = app_value_text(json_object_get(table, key), text, sizeof text) &&
                       millicores_parse(text, &millicores) && millicores != 0 &&
                       millicores <= (uint64_t)CORES_MAX * MILLICORES;

    return remove_if(valid, table, key) ? (uint32_t)millicores : 0;
}

uint64_t app_take_memory(json_t *table, const char *key)
{
    char text[32];
    uint64_t bytes = 0;

    if (!app_value_text(json_object_get(table, key), text, sizeof text - 2)) {
        return 0;
    }
    if (text[strspn(text, "0123456789")] == '\0') {
        (void)snprintf(text + strlen(text), 3, "MB");
    }
    return remove_if(fly_size_parse(text, &bytes) && bytes != 0, table, key) ? bytes : 0;
}

/* Where it is; false: nowhere, or outside: a link or "../" of a folder that somebody else wrote
 * must not show what else this machine has. */
static bool put_path(const char *folder, const char *name, char out[static PATH_MAX])
{
    char whole[PATH_MAX];
    char path[APP_TEXT_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    /* Detection asks for hundreds of absent files, and realpath examines each parent directory. */
    if (access(path, F_OK) != 0 || realpath(folder, whole) == NULL || realpath(path, out) == NULL) {
        return false;
    }
    const size_t size = strlen(whole);
    return strncmp(out, whole, size) == 0 && (out[size] == '/' || out[size] == '\0');
}

bool app_has(const char *folder, const char *name)
{
    char path[PATH_MAX];
    struct stat info;

    return put_path(folder, name, path) && stat(path, &info) == 0 &&
           (S_ISREG(info.st_mode) || S_ISDIR(info.st_mode));
}

bool app_leaves(const char *folder, const char *name)
{
    char path[PATH_MAX] = "";

    return !put_path(folder, name, path) && path[0] == '/' && access(path, F_OK) == 0;
}

enum fly_status app_read(const char *folder, const char *name, char *out, struct fly_error *error)
{
    char path[PATH_MAX];
    struct stat info;

    out[0] = '\0';
    if (!put_path(folder, name, path) || stat(path, &info) != 0) {
        return FLY_NOT_FOUND;
    }
    enum fly_status status =
        info.st_size == 0 && S_ISREG(info.st_mode)
            ? FLY_OK
            : small_file_read(path, SMALL_FILE_PUBLIC, out, APP_FILE_MAX, error);
    return status == FLY_OK ? FLY_OK : FLY_INVALID_ARGUMENT;
}

enum fly_status app_file_read_toml(struct app_file *file, const char *folder, const char *name)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error why = {0};

    FLY_CHECK(text != NULL);
    file->name = name;
    enum fly_status status = app_read(folder, name, text, file->error);
    if (status == FLY_OK && toml_read(&file->toml, text, &why) != FLY_OK) {
        status = fly_error_set(file->error, FLY_INVALID_ARGUMENT, "%s:%s", name, why.text);
    } else if (status == FLY_OK && file->toml.nul_line != 0) {
        status = app_file_refuse(file, file->toml.nul_line, "a setting cannot contain \\u0000");
        toml_fini(&file->toml);
    }
    free(text);
    return status;
}
