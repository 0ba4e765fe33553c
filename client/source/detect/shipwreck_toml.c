/* shipwreck_toml - the manifest of Kraken: [app], [config] and [env-vars], each key optional. */
#include <stdio.h>
#include <string.h>

#include "client/source/detect/app_parts.h"

enum { PORT_MAX = 65535 };

/* A table of which nothing is known is misspelt: with all of them so, nothing would be left. */
static enum fly_status check_tables(const struct app_file *file)
{
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(file->toml.root, name, value)
    {
        if (strcmp(name, "app") != 0 && strcmp(name, "config") != 0 &&
            strcmp(name, "env-vars") != 0) {
            return app_file_refuse(file, toml_line(&file->toml, file->toml.root, name),
                                   "unknown table [%.64s]: expected [app], [config] or [env-vars]",
                                   name);
        }
    }
    return FLY_OK;
}

static const struct app_rule rules[] = {
    {"app.name", APP_RULE_VALUE, NULL, "a name in quotes"},
    {"app.version", APP_RULE_HARMLESS, NULL, "not used: releases are numbered automatically"},
    {"app.author", APP_RULE_HARMLESS, NULL, "not used: the app belongs to the user who deploys"},
    {"app.endpoint", APP_RULE_HARMLESS, NULL, "not used: the source is the argument of deploy"},
    {"config.lang", APP_RULE_UNSUPPORTED, "python3, node",
     "not used: the language is detected from the app's files"},
    {"config.test", APP_RULE_HARMLESS, NULL, "a deploy runs no tests"},
    {"config.run", APP_RULE_VALUE, NULL, "a command of at most 4095 bytes"},
    {"config.port", APP_RULE_VALUE, NULL, "1 to 65535"},
    {"env-vars.*", APP_RULE_VALUE, NULL, "a string, a number or a boolean"},
    {"app", APP_RULE_TABLE, NULL, "a table"},
    {"config", APP_RULE_TABLE, NULL, "a table"},
    {"env-vars", APP_RULE_TABLE, NULL, "a table"},
    {NULL, APP_RULE_VALUE, NULL, NULL},
};

enum fly_status shipwreck_toml_read(struct app_file *file, char lang[static APP_WORD_SIZE])
{
    struct app *app = file->app;
    json_t *config = json_object_get(file->toml.root, "config");
    enum fly_status status = check_tables(file);

    lang[0] = '\0';
    if (status != FLY_OK) {
        return status;
    }
    app_settings_begin(file);
    app_take_name(file, json_object_get(file->toml.root, "app"), "name");
    if (app_take_text(config, "run", app->start, sizeof app->start) && app->start[0] != '\0') {
        app->kind = APP_PROGRAM;
        app_set_basis(app, APP_BY_OTHER, "%s: config.run", file->name);
        app_set_place(file, config, "run", "command");
    }
    (void)app_value_text(json_object_get(config, "lang"), lang, APP_WORD_SIZE);
    if (app->kind == APP_UNKNOWN && strcmp(lang, "static") == 0) {
        (void)json_object_del(config, "lang");
    }
    app->port = app_take_number(config, "port", PORT_MAX);
    if (app->port != 0) {
        app_set_place(file, config, "port", "port");
    }
    app_take_variables(file, json_object_get(file->toml.root, "env-vars"));
    app_settings_end(file, rules);
    return FLY_OK;
}
