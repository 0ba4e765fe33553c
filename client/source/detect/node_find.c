/* node_find - finds the command that starts a Node.js program. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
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

/* The text after `words` in the command; NULL: the command does not contain them. */
static const char *after_words(const char *command, const char *words)
{
    const size_t size = strlen(words);

    for (const char *at = strstr(command, words); at != NULL; at = strstr(at + 1, words)) {
        if ((at == command || strchr(" \"';&", at[-1]) != NULL) &&
            strchr(" \"';&", at[size]) != NULL) {
            return at + size;
        }
    }
    return NULL;
}

enum server { SERVES_PROGRAM, SERVES_BUILD, SERVES_SOURCE };

static enum server classify(const char *command)
{
    static const char *const servers[] = {"vite",
                                          "astro dev",
                                          "next dev",
                                          "ng serve",
                                          "parcel",
                                          "react-scripts start",
                                          "craco start",
                                          "vue-cli-service serve",
                                          "nuxt dev",
                                          "nuxi dev",
                                          "remix dev",
                                          "webpack serve",
                                          "webpack-dev-server",
                                          "docusaurus start",
                                          "gatsby develop",
                                          "hexo server",
                                          "hugo server",
                                          "jekyll serve",
                                          "vitepress dev"};
    enum server found =
        after_words(command, "astro preview") != NULL ? SERVES_BUILD : SERVES_PROGRAM;

    if (strstr(command, "eleventy") != NULL && after_words(command, "--serve") != NULL) {
        return SERVES_SOURCE;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(servers); i++) {
        for (const char *rest = after_words(command, servers[i]); rest != NULL;
             rest = after_words(rest, servers[i])) {
            if (strncmp(rest, " build", 6) != 0 && strncmp(rest, " preview", 8) != 0) {
                return SERVES_SOURCE;
            }
            found = SERVES_BUILD;
        }
    }
    return found;
}

/* Whether the command runs the script, through a package manager or a task runner. */
static bool runs_script(const char *command, const char *name)
{
    static const char *const runners[] = {"npm", "yarn", "run-p", "run-s"};
    char prefixed[APP_WORD_SIZE];
    char pattern[APP_WORD_SIZE];

    (void)snprintf(prefixed, sizeof prefixed, "npm:%s", name);
    (void)snprintf(pattern, sizeof pattern, "%.*s:*", (int)strcspn(name, ":"), name);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(runners); i++) {
        const char *at = strstr(command, runners[i]);
        if (at != NULL && (after_words(at, name) != NULL || after_words(at, prefixed) != NULL ||
                           (strchr(name, ':') != NULL && strstr(at, pattern) != NULL))) {
            return true;
        }
    }
    return false;
}

/* Many templates call their development server "start", or run it from there through other scripts.
 * Beside `node`, it only rebuilds the assets of that server. */
static enum server classify_start(const json_t *package, const char *start)
{
    enum { SCRIPTS_MAX = 32 };
    const char *commands[SCRIPTS_MAX] = {start};
    enum server found = SERVES_PROGRAM;
    size_t count = 1;
    const char *name = NULL;
    const json_t *script = NULL;

    for (size_t i = 0; i < count; i++) {
        if (after_words(commands[i], "node") != NULL) {
            return SERVES_PROGRAM;
        }
        const enum server kind = classify(commands[i]);
        if (kind == SERVES_SOURCE || (i == 0 && kind == SERVES_BUILD)) {
            found = kind;
        }
        json_object_foreach(json_object_get(package, "scripts"), name, script)
        {
            if (count < SCRIPTS_MAX && json_is_string(script) && name[0] != '\0' &&
                runs_script(commands[i], name)) {
                commands[count++] = json_string_value(script);
            }
        }
    }
    return found;
}

/* The debugger runs any code for whoever reaches its port. */
static void drop_inspector(struct app *app)
{
    for (char *at = strstr(app->start, "--inspect"); at != NULL; at = strstr(at, "--inspect")) {
        const size_t size = strcspn(at, " \"';&");
        app_note(&(struct app_file){.app = app, .name = "package.json"}, 0,
                 "%.*s is left out of scripts.start, because it opens a debugger", (int)size, at);
        memmove(at, at + size, strlen(at + size) + 1);
    }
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
                   "export npm_lifecycle_event=start npm_package_json=$PWD/package.json; ");
    add_export(app, "", "name", json_object_get(package, "name"));
    add_export(app, "", "version", json_object_get(package, "version"));
    json_object_foreach(json_object_get(package, "config"), name, value)
    {
        add_export(app, "config_", name, value);
    }
}

enum fly_status node_find_start(struct app *app, const char *folder, const json_t *package,
                                struct fly_error *error)
{
    const char *start = node_script(package, "start");
    const char *prestart = node_script(package, "prestart");
    const char *before = prestart != NULL ? prestart : "";
    const char *then = prestart != NULL ? " && " : "";

    if (start == NULL) {
        return FLY_OK;
    }
    if (runs_start(app->start)) {
        (void)snprintf(app->start, sizeof app->start, "%s%s%s", before, then, start);
        export_package(app, package);
        return FLY_OK;
    }
    if (app->kind != APP_UNKNOWN || app_has(folder, "manage.py")) {
        return FLY_OK;
    }
    const enum server kind = classify_start(package, start);
    if (kind != SERVES_PROGRAM && node_script(package, "build") != NULL) {
        return FLY_OK;
    }
    if (kind == SERVES_SOURCE) {
        return fly_error_set(
            error, FLY_NOT_FOUND,
            "package.json: scripts.start runs a development server, which would "
            "publish the app's source: add a build script, or give a start command");
    }
    app_start(app, APP_BY_PACKAGE, "package.json: scripts.start", "%s%s%s", before, then, start);
    drop_inspector(app);
    export_package(app, package);
    return FLY_OK;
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
        app_start(app, APP_BY_PACKAGE, "package.json: main", "node %s", entry);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files) && app->kind == APP_UNKNOWN; i++) {
        if (app_has(folder, files[i]) && !is_page_script(folder, files[i])) {
            app_start(app, APP_BY_OTHER, files[i], "node %s", files[i]);
        }
    }
}

void node_find_nested_server(struct app *app, const char *folder)
{
    static const char *const files[] = {"src/server.js",   "src/app.js",       "src/main.js",
                                        "src/index.js",    "server/server.js", "server/app.js",
                                        "server/index.js", "bin/www"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(files) && app->kind == APP_UNKNOWN; i++) {
        if (detect_contains(folder, files[i], ".listen(")) {
            app_start(app, APP_BY_OTHER, files[i], "node %s", files[i]);
            app->yields_to_compose = true;
        }
    }
}
