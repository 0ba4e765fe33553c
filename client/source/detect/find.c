#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/compose/compose.h"
#include "client/source/detect/choices.h"
#include "client/source/detect/detect.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

static bool has_release_command(const struct app_file *file)
{
    return json_object_get(json_object_get(file->toml.root, "deploy"), "release_command") != NULL;
}

/* flylight.toml takes the place of fly.toml, whose release command must not be lost unnoticed. */
static enum fly_status check_hidden_release(const char *folder, struct fly_error *error)
{
    struct fly_error ignored = {0};
    struct app_file file = {.error = &ignored};

    if (app_file_read_toml(&file, folder, "fly.toml") != FLY_OK) {
        return FLY_OK;
    }
    const bool hidden = has_release_command(&file);
    toml_fini(&file.toml);
    return hidden ? fly_error_set(error, FLY_INVALID_ARGUMENT,
                                  "fly.toml has a release_command, but only flylight.toml is read: "
                                  "copy it to [deploy] there, or set it to \"\" there")
                  : FLY_OK;
}

static enum fly_status find_fly(struct app *app, const char *folder, struct fly_error *error)
{
    struct app_file file = {.app = app, .error = error};
    enum fly_status status = app_file_read_toml(&file, folder, "flylight.toml");
    const bool may_hide = status == FLY_OK && !has_release_command(&file);

    status = status == FLY_NOT_FOUND ? app_file_read_toml(&file, folder, "fly.toml") : status;
    if (status == FLY_OK) {
        status = fly_toml_read(&file);
        toml_fini(&file.toml);
    }
    if (status == FLY_OK && may_hide && app->release[0] == '\0') {
        status = check_hidden_release(folder, error);
    }
    if (status == FLY_OK && app->kind == APP_PROGRAM && app_has(folder, "Dockerfile")) {
        app->kind = APP_BUILD; /* its processes run there */
        (void)snprintf(app->build, sizeof app->build, "Dockerfile");
    }
    return status;
}

static enum fly_status find_site(struct app *app, const char *folder, struct fly_error *error)
{
    static const char *const folders[] = {"", "public", "dist"};
    char *text = calloc(1, APP_FILE_MAX);
    char page[APP_WORD_SIZE];

    FLY_CHECK(text != NULL);
    enum fly_status status = app_read(folder, "Staticfile", text, error);
    if (status == FLY_OK) {
        const char *line = strstr(text, "\nroot:");
        const char *root = strncmp(text, "root:", 5) == 0 ? text : line != NULL ? line + 1 : NULL;
        app->kind = APP_SITE;
        app_set_basis(app, APP_BY_OTHER, "Staticfile");
        if (root != NULL) {
            root += 5 + strspn(root + 5, " \t");
            (void)snprintf(app->site, sizeof app->site, "%.*s", (int)strcspn(root, " \t\r\n"),
                           root);
        }
    }
    free(text);
    (void)snprintf(page, sizeof page, "%.200s/index.html", app->document_root);
    if (app->states_root && app_has(folder, page)) {
        app->kind = APP_SITE;
        app_set_basis(app, APP_BY_INDEX_PAGE, "%s", page + (page[0] == '/'));
        (void)snprintf(app->site, sizeof app->site, "%s", app->document_root);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(folders) && app->kind == APP_UNKNOWN; i++) {
        (void)snprintf(page, sizeof page, "%s%sindex.html", folders[i], i > 0 ? "/" : "");
        if (app_has(folder, page)) {
            app->kind = APP_SITE;
            app_set_basis(app, APP_BY_INDEX_PAGE, "%s", page);
            (void)snprintf(app->site, sizeof app->site, "%s", folders[i]);
        }
    }
    return status == FLY_NOT_FOUND ? FLY_OK : status;
}

/* Kraken's file, with what it did for each language. */
static enum fly_status find_shipwreck(struct app *app, const char *folder, struct fly_error *error)
{
    struct app_file file = {.app = app, .error = error};
    char lang[APP_WORD_SIZE];
    enum fly_status status = app_file_read_toml(&file, folder, "shipwreck.toml");

    if (status != FLY_OK) {
        return status;
    }
    status = shipwreck_toml_read(&file, lang);
    toml_fini(&file.toml);
    if (status == FLY_OK && app->kind == APP_UNKNOWN && strcmp(lang, "static") == 0) {
        status = find_site(app, folder, error);
        if (app->kind == APP_UNKNOWN) { /* `deploy` will say that it has no page */
            app->kind = APP_SITE;
            app_set_basis(app, APP_BY_OTHER, "%s: config.lang", file.name);
        }
    }
    return status;
}

static enum fly_status find_procfile(struct app *app, const char *folder, struct fly_error *error)
{
    struct app_file file = {.app = app, .name = "Procfile", .error = error};
    char *text = malloc(APP_FILE_MAX);

    FLY_CHECK(text != NULL);
    enum fly_status status = app_read(folder, "Procfile", text, error);
    status = status == FLY_OK ? procfile_read(&file, text) : status;
    free(text);
    return status;
}

static enum fly_status find_dockerfile(struct app *app, const char *folder)
{
    if (!app_has(folder, "Dockerfile")) {
        return FLY_NOT_FOUND;
    }
    app->kind = APP_BUILD;
    app_set_basis(app, APP_BY_OTHER, "Dockerfile");
    (void)snprintf(app->build, sizeof app->build, "Dockerfile");
    return FLY_OK;
}

/* Whether the directory is a server whose start command was not found, rather than a site. */
static bool is_server(const char *folder, const json_t *package)
{
    static const char *const servers[] = {"express", "fastify", "koa", "hono", "@nestjs/core"};
    static const char *const python[] = {"lask", "jango", "fastapi", "FastAPI"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(servers); i++) {
        if (json_object_get(json_object_get(package, "dependencies"), servers[i]) != NULL) {
            return true;
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(python); i++) {
        if (detect_contains(folder, "requirements.txt", python[i]) ||
            detect_contains(folder, "pyproject.toml", python[i]) ||
            detect_contains(folder, "Pipfile", python[i])) {
            return true;
        }
    }
    return false;
}

bool app_is_evident(const char *folder)
{
    static const char *const files[] = {"mix.exs", "Cargo.toml", "index.html", "_posts",
                                        "app.py",  "main.py",    "server.py"};
    struct fly_error ignored = {0};
    json_t *package = NULL;

    (void)node_read(folder, &package, &ignored);
    bool found = is_server(folder, package) || node_script(package, "start") != NULL ||
                 (app_has(folder, "go.mod") && app_has(folder, "cmd")) ||
                 detect_contains(folder, "Gemfile", "sinatra") ||
                 detect_contains(folder, "Gemfile", "puma") ||
                 detect_contains(folder, "composer.json", "\"autoload\"");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        found = found || app_has(folder, files[i]);
    }
    json_decref(package);
    return found;
}

/* A server's framework comes before the tools that only build its assets. */
static enum fly_status find_start(struct app *app, const char *folder, const json_t *package,
                                  struct fly_error *error)
{
    const bool declared_site = app_has(folder, "Staticfile");
    const bool server = !declared_site && is_server(folder, package);

    const enum fly_status started = node_find_start(app, folder, package, error);
    enum fly_status status = python_find(app, folder, error);
    status = status == FLY_OK && app->kind == APP_UNKNOWN ? started : status;
    if (status == FLY_OK && !declared_site) {
        status = go_find(app, folder, error);
    }
    status = status == FLY_OK ? frontend_find(app, folder, package, error) : status;
    if (status == FLY_OK && !declared_site &&
        (app->kind != APP_UNKNOWN || !(server || app_has(folder, "server.js") ||
                                       app_has(folder, "app.py") || app_has(folder, "main.py")))) {
        status = languages_find(app, folder, error);
    }
    if (status != FLY_OK) {
        return status;
    }
    if (!server && !declared_site && !app_has(folder, "server.js")) {
        frontend_find_bundler(app, package);
    }
    language_find_bun(app, folder, package, false);
    node_find_file(app, folder, package);
    if (python_find_file(app, folder, error) != FLY_OK) {
        return FLY_NOT_FOUND;
    }
    if (server && package != NULL) {
        node_find_nested_server(app, folder);
    }
    status = app->kind == APP_UNKNOWN && !server ? find_site(app, folder, error) : FLY_OK;
    /* Documentation is the last guess, because it often accompanies something else. */
    if (app->kind == APP_UNKNOWN && !server && app->command == NULL &&
        compose_find(folder) == NULL && node_depends_on(package, "vitepress") &&
        node_script(package, "docs:build") != NULL) {
        app->kind = APP_SITE;
        app_set_basis(app, APP_BY_VITEPRESS, "package.json: vitepress");
    }
    if (app->kind == APP_UNKNOWN && compose_find(folder) == NULL &&
        json_object_get(package, "module") != NULL && node_find_bun_lock(folder) != NULL) {
        language_find_bun(app, folder, package, true);
    }
    return status;
}

/* A site generator's own files can look like a Ruby or Go project that lacks a start command. Any
 * other refusal stands, because a generator would publish the source of that app. */
static bool may_be_generated(const struct app *app, const char *folder, const json_t *package,
                             enum fly_status status)
{
    const char *start = node_script(package, "start");

    if (app->kind != APP_UNKNOWN || app->command != NULL || is_server(folder, package)) {
        return false;
    }
    return status == FLY_OK || (status == FLY_NOT_FOUND &&
                                ((start != NULL && detect_has_word(start, "hugo jekyll")) ||
                                 detect_contains(folder, "Gemfile", "jekyll") ||
                                 detect_contains(folder, "Gemfile", "github-pages") ||
                                 (app_has(folder, "go.mod") && !app_has(folder, "_config.yml"))));
}

/* An index.html alone does not say that all files beside it are public. A Staticfile does. */
static enum fly_status find_start_or_refuse(struct app *app, const char *folder,
                                            const json_t *package, struct fly_error *error)
{
    const enum fly_status status = find_start(app, folder, package, error);
    const bool builds =
        node_script(package, "build") != NULL || node_script(package, "heroku-postbuild") != NULL;
    const bool guessed = status == FLY_OK && app->kind == APP_SITE && !builds &&
                         app->basis == APP_BY_INDEX_PAGE && app->site[0] == '\0';
    const bool nothing =
        app->kind == APP_UNKNOWN &&
        (status == FLY_OK ||
         (status == FLY_NOT_FOUND && app->language == APP_RUBY && app_has(folder, "_config.yml")));

    if (((guessed && app->command == NULL) || may_be_generated(app, folder, package, status)) &&
        site_source_take_generator(app, folder)) {
        /* Jekyll copies all other files into the site. */
        return app->language == APP_JEKYLL ? site_source_refuse_compose(folder, error) : FLY_OK;
    }
    /* Beside an image, a generator's site is only the manual. */
    const bool may_be_site = guessed || (nothing && detect_find_nested_dockerfile(folder) == NULL);
    if (may_be_site && site_source_refuse_generator(app, folder, error) != FLY_OK) {
        app->kind = APP_UNKNOWN;
        return FLY_NOT_FOUND;
    }
    if (guessed && site_source_refuse_compose(folder, error) != FLY_OK) {
        app->kind = APP_UNKNOWN;
        return FLY_NOT_FOUND;
    }
    return status;
}

static enum fly_status find_language(struct app *app, const char *folder, struct fly_error *error)
{
    char later[APP_TEXT_SIZE];
    json_t *package = NULL;
    enum fly_status status = node_read(folder, &package, error);
    const enum fly_status found =
        status == FLY_OK ? find_start_or_refuse(app, folder, package, error) : status;

    if (found != FLY_OK && found != FLY_NOT_FOUND) {
        json_decref(package);
        return found;
    }
    /* assets are built before the server that embeds or collects them */
    (void)fly_copy_string(later, sizeof later, app->build_npm);
    app->build_npm[0] = '\0';
    status = node_find_steps(app, folder, package, error);
    const size_t size = strlen(app->build_npm);
    FLY_CHECK((size_t)snprintf(app->build_npm + size, sizeof app->build_npm - size, "%s%s",
                               size > 0 && later[0] != '\0' ? " && " : "",
                               later) < sizeof app->build_npm - size);
    if (app->collect_at != 0) {
        app->collect_at += strlen(app->build_npm) - strlen(later);
    }
    json_decref(package);
    return status == FLY_OK ? found : status;
}

static enum fly_status check_site(struct app *app, const char *folder, struct fly_error *error)
{
    char directory[PATH_MAX];

    if (app_leaves(folder, app->site)) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "%.64s refers to the directory %.200s, which is not in the app's directory", app->why,
            app->site);
    }
    if (app->build_npm[0] == '\0') {
        app->npm[0] = app->pip[0] = '\0';
    }
    if (app_has_steps(app)) { /* the build's output is checked instead */
        return FLY_OK;
    }
    app->language = APP_NO_LANGUAGE;
    app->image_need = APP_IMAGE_POSSIBLE;
    (void)snprintf(directory, sizeof directory, "%s/%s", folder, app->site);
    return languages_check_site(app, directory, error);
}

/* The path becomes part of Apache's configuration, so few characters are allowed. */
static enum fly_status take_document_root(struct app *app, const char *folder,
                                          struct fly_error *error)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./";
    const char *root = app->given_root != NULL
                           ? app->given_root
                           : json_string_value(json_object_get(app->settings, "document-root"));

    if (root == NULL) {
        return FLY_OK;
    }
    const char *fault = root[strspn(root, plain)] != '\0' || strstr(root, "..") != NULL
                            ? "may have only letters, digits, _, -, / and single dots"
                            : app_directory_fault(folder, root);
    if (fault != NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the document root '%.200s' %s", root,
                             fault);
    }
    while (root[0] == '.' && (root[1] == '/' || root[1] == '\0')) {
        root += 1 + strspn(root + 1, "/");
    }
    size_t size = strlen(root);
    while (size > 0 && root[size - 1] == '/') {
        size--;
    }
    (void)snprintf(app->document_root, sizeof app->document_root, "%.*s", (int)size, root);
    app->states_root = true;
    return FLY_OK;
}

/* Serving another directory could publish what the user meant to keep out. */
static enum fly_status check_document_root(const struct app *app, struct fly_error *error)
{
    const bool is_served =
        app->kind == APP_SITE && !app_has_steps(app) && strcmp(app->site, app->document_root) == 0;

    if (!app->states_root || app->kind == APP_UNKNOWN || app->language == APP_PHP || is_served) {
        return FLY_OK;
    }
    if (app->kind == APP_SITE && !app_has_steps(app)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the document root '%.200s' has neither index.html nor index.php",
                             app->document_root);
    }
    (void)json_array_append_new(
        app->notes, json_string("the document root is ignored: it applies only to PHP without a "
                                "Dockerfile, and to a static site without a build"));
    return FLY_OK;
}

enum fly_status app_find(struct app *app, const char *folder, struct fly_error *error)
{
    enum fly_status status = find_fly(app, folder, error);

    status = status == FLY_NOT_FOUND ? find_shipwreck(app, folder, error) : status;
    status = status == FLY_NOT_FOUND ? FLY_OK : status;
    status = status == FLY_OK ? take_document_root(app, folder, error) : status;
    if (status == FLY_OK && app->kind == APP_UNKNOWN) {
        status = find_dockerfile(app, folder);
    }
    if (status == FLY_OK || status == FLY_NOT_FOUND) { /* its release command always counts */
        status = find_procfile(app, folder, error);
        status = status == FLY_NOT_FOUND ? FLY_OK : status;
    }
    if (status == FLY_OK && app->kind != APP_IMAGE && app->kind != APP_BUILD) {
        status = find_language(app, folder, error);
    }
    if (status == FLY_OK && app->kind == APP_SITE) {
        status = check_site(app, folder, error);
    }
    if (status == FLY_OK && app->kind == APP_BUILD &&
        detect_contains(folder, app->build, "\n" APP_SITE_STAGE)) {
        app->kind = APP_SITE;
    }
    if (status == FLY_NOT_FOUND) { /* only a command after -- can start it */
        app->kind = APP_UNKNOWN;
    }
    status = status == FLY_OK ? check_document_root(app, error) : status;
    status = status == FLY_OK ? app_check_processes(app, error) : status;
    return status == FLY_OK && app->kind == APP_UNKNOWN ? detect_say_nothing_found(folder, error)
                                                        : status;
}
