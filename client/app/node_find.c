/* node_find - finds the command that starts a Node.js program. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/app/detect.h"
#include "proto/base/check.h"

enum fly_status node_read(const char *folder, json_t **package, struct fly_error *error)
{
    char *text = malloc(APP_FILE_MAX);
    json_error_t wrong;

    FLY_CHECK(text != NULL);
    enum fly_status status = app_read(folder, "package.json", text, error);
    *package = status == FLY_OK ? json_loads(text, 0, &wrong) : NULL;
    if (status == FLY_OK && *package == NULL) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "package.json:%d: %s", wrong.line,
                               wrong.text);
    }
    free(text);
    return status == FLY_NOT_FOUND ? FLY_OK : status;
}

bool node_depends_on(const json_t *package, const char *name)
{
    return json_object_get(json_object_get(package, "dependencies"), name) != NULL ||
           json_object_get(json_object_get(package, "devDependencies"), name) != NULL;
}

const char *node_script(const json_t *package, const char *name)
{
    const char *text =
        json_string_value(json_object_get(json_object_get(package, "scripts"), name));

    return text != NULL && text[0] != '\0' ? text : NULL;
}

/* A package manager would stand between the program and its signals. */
static bool runs_start(const char *command)
{
    static const char *const ways[] = {"npm start",      "npm run start", "yarn start",
                                       "yarn run start", "pnpm start",    "pnpm run start"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(ways); i++) {
        if (strcmp(command, ways[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_words(const char *command, const char *words)
{
    const size_t size = strlen(words);

    for (const char *at = strstr(command, words); at != NULL; at = strstr(at + 1, words)) {
        if ((at == command || at[-1] == ' ') && (at[size] == '\0' || at[size] == ' ')) {
            return true;
        }
    }
    return false;
}

/* Many templates call their development server "start". Their build is deployed instead. */
static bool starts_development_server(const json_t *package, const char *start)
{
    static const char *const servers[] = {"vite",
                                          "astro dev",
                                          "astro preview",
                                          "next dev",
                                          "ng serve",
                                          "parcel",
                                          "react-scripts start",
                                          "vue-cli-service serve",
                                          "nuxt dev",
                                          "vite dev",
                                          "webpack serve",
                                          "webpack-dev-server",
                                          "docusaurus start",
                                          "gatsby develop",
                                          "hexo server",
                                          "vitepress dev"};
    const char *dev = has_words(start, "run dev") ? node_script(package, "dev") : NULL;
    const char *command = dev != NULL ? dev : start;
    const bool eleventy = strstr(command, "eleventy") != NULL && has_words(command, "--serve");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(servers); i++) {
        if (eleventy || has_words(command, servers[i])) {
            return node_script(package, "build") != NULL && strstr(start, "node ") == NULL;
        }
    }
    return false;
}

static void add_export(struct app *app, const char *prefix, const char *name, const json_t *value)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
    char *dumped = json_is_string(value) ? NULL : json_dumps(value, JSON_ENCODE_ANY);
    const char *text = dumped != NULL ? dumped : json_string_value(value);
    const size_t size = strlen(app->exports);
    const size_t room = sizeof app->exports - size;
    char word[APP_WORD_SIZE];

    if (text != NULL && name[strspn(name, plain)] == '\0' &&
        detect_quote(text, word, sizeof word) &&
        (size_t)snprintf(app->exports + size, room, "export npm_package_%s%s=%s; ", prefix, name,
                         word) >= room) {
        app->exports[size] = '\0';
    }
    free(dumped);
}

/* The environment variables that `npm start` would set. */
static void export_package(struct app *app, const json_t *package)
{
    const char *name = NULL;
    const json_t *value = NULL;

    (void)snprintf(app->exports, sizeof app->exports,
                   "export npm_lifecycle_event=start npm_package_json=$d/app/package.json; ");
    add_export(app, "", "name", json_object_get(package, "name"));
    add_export(app, "", "version", json_object_get(package, "version"));
    json_object_foreach(json_object_get(package, "config"), name, value)
    {
        add_export(app, "config_", name, value);
    }
}

void node_find_start(struct app *app, const char *folder, const json_t *package)
{
    const char *start = node_script(package, "start");
    const char *prestart = node_script(package, "prestart");
    const char *before = prestart != NULL ? prestart : "";
    const char *then = prestart != NULL ? " && " : "";

    if (start == NULL) {
        return;
    }
    if (runs_start(app->start)) {
        (void)snprintf(app->start, sizeof app->start, "%s%s%s", before, then, start);
        export_package(app, package);
    } else if (app->kind == APP_UNKNOWN && !app_has(folder, "manage.py") &&
               !starts_development_server(package, start)) {
        app_start(app, "package.json: scripts.start", "%s%s%s", before, then, start);
        export_package(app, package);
    }
}

/* Whether index.html loads the file, which is therefore meant for browsers. */
static bool is_page_script(const char *folder, const char *file)
{
    static const char *const forms[] = {"src=\"",  "src=\"./", "src=\"/", "src='",
                                        "src='./", "src='/",   "src="};
    char text[APP_WORD_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(forms); i++) {
        (void)snprintf(text, sizeof text, "%s%s", forms[i], file);
        if (detect_contains(folder, "index.html", text)) {
            return !detect_contains(folder, file, ".listen(");
        }
    }
    return false;
}

void node_find_file(struct app *app, const char *folder, const json_t *package)
{
    static const char *const files[] = {"server.js", "app.js", "main.js", "index.js"};
    const char *entry = json_string_value(json_object_get(package, "main"));

    if (app->kind == APP_UNKNOWN && entry != NULL && entry[0] != '\0' && app_has(folder, entry) &&
        !is_page_script(folder, entry) && strstr(entry, ".config.") == NULL) {
        app_start(app, "package.json: main", "node %s", entry);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files) && app->kind == APP_UNKNOWN; i++) {
        if (app_has(folder, files[i]) && !is_page_script(folder, files[i])) {
            app_start(app, files[i], "node %s", files[i]);
        }
    }
}
