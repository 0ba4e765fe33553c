/*
 * fly_toml - fly.toml as its users have it (https://fly.io/docs/reference/configuration/), and
 * flylight.toml, which has the same words.
 *
 * The readers remove each key that takes effect. All other keys are reported (settings.c).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_settings.h"
#include "client/source/detect/app_parts.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/app_cron.h"
#include "proto/model/cron.h"

/* fly.io's volumes have names with "_". `mounts` is NULL if the volume is another process's. */
static void take_mount(const struct app_file *file, json_t *mount, json_t *mounts)
{
    char source[FLY_NAME_SIZE];
    char path[APP_WORD_SIZE];
    char size[32];
    uint64_t bytes = 0;
    const bool valid = app_value_text(json_object_get(mount, "source"), source, sizeof source) &&
                       app_value_text(json_object_get(mount, "destination"), path, sizeof path);

    if (!valid || source[0] == '\0' || path[0] != '/') {
        app_ignore(file, mount, NULL,
                   "a volume needs a source and a destination, such as source = \"data\" and "
                   "destination = \"/data\"");
        return;
    }
    for (char *at = strpbrk(source, "_."); at != NULL; at = strpbrk(at, "_.")) {
        *at = '-';
    }
    const bool sized = app_value_text(json_object_get(mount, "initial_size"), size, sizeof size) &&
                       fly_size_parse(size, &bytes);
    if (mounts != NULL) {
        FLY_CHECK(
            json_array_append_new(mounts, json_sprintf("%s:%s%s%s", source, path, sized ? ":" : "",
                                                       sized ? size : "")) == 0);
    }
    (void)json_object_del(mount, "source");
    (void)json_object_del(mount, "destination");
    if (sized) {
        (void)json_object_del(mount, "initial_size");
    }
}

static void take_mounts(const struct app_file *file, const char *process)
{
    const struct app *app = file->app;
    json_t *tables = app_tables(file, "mounts", "mount");
    json_t *mount = NULL;

    for (size_t i = 0; (mount = app_table_at(tables, i)) != NULL; i++) {
        /* without names it belongs to the main process */
        const bool named = json_array_size(json_object_get(mount, "processes")) > 0;
        const bool own = fly_toml_applies(app, mount, process) && (named || app->wanted == NULL);
        if (own || fly_toml_names_other(app, mount)) {
            take_mount(file, mount, own ? app->mounts : NULL);
            fly_toml_take_group(file, mount, process, NULL);
        } else {
            app_ignore(file, mount, NULL, "no process uses this volume");
        }
    }
}

static void take_build(const struct app_file *file)
{
    struct app *app = file->app;
    json_t *build = json_object_get(file->toml.root, "build");

    if (app->kind == APP_IMAGE) {
        app_ignore(file, build, NULL, "the main process has its own image");
        return;
    }
    if (app_take_text(build, "image", app->image, sizeof app->image) && app->image[0] != '\0') {
        app->kind = APP_IMAGE;
        app_set_basis(app, APP_BY_OTHER, "%s: build.image", file->name);
        app_ignore(file, build, NULL, "build.image is run, so nothing is built");
        return;
    }
    if (app_take_text(build, "dockerfile", app->build, sizeof app->build) &&
        app->build[0] != '\0') {
        app->kind = APP_BUILD;
        app_set_basis(app, APP_BY_OTHER, "%s: build.dockerfile", file->name);
    }
    fly_toml_take_build_settings(file, build);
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
        return app_file_refuse(file, line,
                               "an entry name must be at most 32 letters, digits and _");
    }
    if (size >= APP_QUEUE_SIZE || !cron_parse(cron_expand(times), &cron) || *command == '\0' ||
        strlen(command) >= APP_TEXT_SIZE) {
        return app_file_refuse(file, line,
                               "%s must be a schedule and a command, such as \"0 3 * * * node "
                               "clean.js\" or \"@daily node clean.js\"",
                               name);
    }
    FLY_CHECK(json_object_set_new(file->app->cron, name,
                                  json_sprintf("%s\n%s", cron_expand(times), command)) == 0);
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
    json_object_clear(table);
    json_decref(table);
    return status;
}

/* The keys of the table of settings, which only flylight.toml has. Other readers take those that
 * have a `toml_key`. */
static void take_settings(const struct app_file *file)
{
    json_t *root = file->toml.root;
    char text[SETTING_REASON_SIZE];
    char key[SETTING_KEY_SIZE];

    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        const json_t *value = json_object_get(root, app_setting_key(setting, key));
        const char *reason = app_setting_refusal(setting, SETTING_IN_FILE, false, text);
        if (value == NULL || (reason == NULL && setting->toml_key != NULL)) {
            continue;
        }
        reason = reason != NULL ? reason : app_setting_read(setting, value, file->app->settings);
        if (reason != NULL) {
            app_ignore(file, root, key, reason);
        } else {
            app_set_place(file, root, key, setting->name);
            (void)json_object_del(root, key);
        }
    }
}

enum fly_status fly_toml_read(struct app_file *file)
{
    json_t *root = file->toml.root;
    const unsigned public_line = toml_line(&file->toml, root, "public");
    char process[FLY_NAME_SIZE] = "";

    app_settings_begin(file);
    enum fly_status status = fly_toml_take_release(file);
    /* fly.io sends no requests to an app without a service */
    file->app->worker = strcmp(file->name, "fly.toml") == 0 &&
                        json_object_get(root, "services") == NULL &&
                        json_object_get(root, "http_service") == NULL;
    app_take_name(file, file->toml.root, "app");
    status = status == FLY_OK ? fly_toml_take_processes(file, process) : status;
    status = status == FLY_OK ? fly_toml_take_sleep(file) : status;
    status = status == FLY_OK ? fly_toml_take_scalars(file) : status;
    if (status == FLY_OK && app_turns_on(file->app, "public") &&
        app_turns_on(file->app, "private")) {
        status = app_file_refuse(file, public_line, "a private app cannot be public");
    }
    take_build(file);
    fly_toml_take_vms(file, process);
    status = status == FLY_OK ? fly_toml_take_publishing(file) : status;
    status = status == FLY_OK ? fly_toml_take_services(file, process) : status;
    app_take_variables(file, json_object_get(root, "env"));
    take_mounts(file, process);
    status = status == FLY_OK ? take_cron(file) : status;
    if (strcmp(file->name, "flylight.toml") == 0) {
        fly_toml_take_choices(file);
        take_settings(file);
    }
    app_settings_end(file, fly_toml_rules);
    return status;
}
