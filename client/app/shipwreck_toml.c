/* shipwreck_toml - the manifest of Kraken: [app], [config] and [env-vars], each key optional. */
#include <stdio.h>
#include <string.h>

#include "client/app/app_parts.h"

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
            return app_refuse(file, toml_line(&file->toml, file->toml.root, name),
                              "unknown table [%.64s]: expected [app], [config] or [env-vars]",
                              name);
        }
    }
    return FLY_OK;
}

static void take_app(struct app_file *file)
{
    static const char *const told[] = {"version", "author", "endpoint"}; /* for people */
    json_t *table = app_take(file->toml.root, "app");

    app_take_name(file, table, "name");
    for (size_t i = 0; i < sizeof told / sizeof told[0]; i++) {
        json_decref(app_take(table, told[i]));
    }
    if (table != NULL) {
        app_note_rest(file, table);
    }
    json_decref(table);
}

enum fly_status shipwreck_toml_read(struct app_file *file, char lang[static APP_WORD_SIZE])
{
    struct app *app = file->app;
    enum fly_status status = check_tables(file);

    lang[0] = '\0';
    if (status != FLY_OK) {
        return status;
    }
    take_app(file);
    json_t *config = app_take(file->toml.root, "config");
    const unsigned line = toml_line(&file->toml, config, "port");
    (void)app_take_text(config, "lang", lang, APP_WORD_SIZE);
    if (app_take_text(config, "run", app->start, sizeof app->start) && app->start[0] != '\0') {
        app->kind = APP_PROGRAM;
        (void)snprintf(app->why, sizeof app->why, "%s: config.run", file->name);
    }
    app->port = app_take_number(config, "port", PORT_MAX);
    if (app->port == 0 && line != 0) {
        app_note(file, line, "invalid port is ignored: must be 1 to %d", PORT_MAX);
    }
    json_decref(app_take(config, "test")); /* of its developers */
    if (config != NULL) {
        app_note_rest(file, config);
    }
    json_decref(config);
    app_take_variables(file, app_take(file->toml.root, "env-vars"));
    return FLY_OK;
}
