/* nothing_found - says what a directory without a start command should state. */
#include <dirent.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/choices.h"
#include "client/source/detect/detect.h"
#include "client/source/detect/setup_notes.h"
#include "client/source/detect/sources.h"
#include "proto/base/check.h"

enum { COMMAND_SIZE = 128, ADVICE_SIZE = 2 * NAME_MAX };

#define DOCKERFILE_ADVICE(path)                                                                    \
    "; to build the image, add `build.dockerfile = \"" path "\"` at the top of flylight.toml"

static bool has_page(const char *directory)
{
    return app_has(directory, "index.php") || app_has(directory, "index.html");
}

/* A page alone is the content of a document root. */
static bool has_project(const char *directory)
{
    char marker[APP_WORD_SIZE];

    if (fnmatch("*/@(doc?(s)|test?(s)|e2e|script?(s)|tools|build)", directory, FNM_EXTMATCH) == 0) {
        return false;
    }
    if (detect_contains(directory, "package.json", "\"workspace:")) {
        return false;
    }
    return app_has(directory, "Dockerfile") || app_has(directory, "Procfile") ||
           app_has(directory, "flylight.toml") || app_has(directory, "compose.yaml") ||
           app_has(directory, "docker-compose.yml") || app_has(directory, "package.json") ||
           (app_find_marker(directory, marker) && !has_page(directory));
}

static bool has_server_project(const char *directory)
{
    return fnmatch("*/@(server|backend|api)", directory, FNM_EXTMATCH) == 0 &&
           has_project(directory);
}

/* It cannot be installed without the other packages of its workspace. */
static bool is_workspace_program(const char *directory)
{
    return !app_has(directory, "Dockerfile") &&
           detect_contains(directory, "package.json", "\"workspace:") &&
           detect_contains(directory, "package.json", "\"start\"");
}

/* Its image needs the other packages, so its build context is the whole repository. */
static bool is_workspace_image(const char *directory)
{
    return app_has(directory, "Dockerfile") &&
           detect_contains(directory, "package.json", "\"workspace:");
}

static bool is_production_project(const char *path)
{
    return fnmatch("*/" COMPOSE_FOR_PRODUCTION, path, FNM_EXTMATCH) == 0;
}

static bool is_page(const char *path)
{
    return fnmatch("*.html", path, 0) == 0;
}

static bool is_php(const char *path)
{
    return fnmatch("*.php", path, 0) == 0;
}

/* Counts the entries whose paths pass the test, and writes the first one's name. */
static size_t find_entries(const char *folder, bool (*passes)(const char *path),
                           char out[static NAME_MAX + 1])
{
    DIR *dir = opendir(folder);
    char path[PATH_MAX];
    size_t count = 0;

    if (dir == NULL) {
        return 0;
    }
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        (void)snprintf(path, sizeof path, "%s/%s", folder, entry->d_name);
        if (entry->d_name[0] == '.' || !app_has(folder, entry->d_name) || !passes(path)) {
            continue;
        }
        if (count++ == 0 || strcmp(entry->d_name, out) < 0) {
            (void)snprintf(out, NAME_MAX + 1, "%s", entry->d_name);
        }
    }
    (void)closedir(dir);
    return count;
}

bool detect_find_php_script(const char *folder, char out[static NAME_MAX + 1])
{
    return find_entries(folder, is_php, out) > 0;
}

bool detect_find_page_directory(const char *folder, char out[static NAME_MAX + 1])
{
    char script[NAME_MAX + 1];

    if (find_entries(folder, has_page, out) == 0) {
        return false;
    }
    /* These pages are only a part of the site, whose scripts and style sheets are above them. */
    if (fnmatch("@(admin*|install*|setup)", out, FNM_EXTMATCH) == 0 &&
        detect_find_php_script(folder, script)) {
        (void)snprintf(out, NAME_MAX + 1, ".");
    }
    return true;
}

const char *detect_find_other_dockerfile(const char *folder)
{
    static const char *const names[] = {"dockerfile", "DockerFile", "Containerfile"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (app_has(folder, names[i])) {
            return names[i];
        }
    }
    return NULL;
}

const char *detect_find_nested_dockerfile(const char *folder)
{
    static const char *const names[] = {"docker/Dockerfile",      "docker/dockerfile",
                                        "Docker/Dockerfile",      ".docker/Dockerfile",
                                        "docker/Dockerfile.prod", "docker/Dockerfile.production",
                                        "Dockerfile.prod",        "Dockerfile.production"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (app_has(folder, names[i])) {
            return names[i];
        }
    }
    return NULL;
}

static bool is_runnable_package(const char *path)
{
    return app_has(path, "__main__.py") && fnmatch("*/test?(s)", path, FNM_EXTMATCH) != 0;
}

static void find_server_script(void *user, const char *path, const char *text)
{
    char *command = user;
    const bool is_python = fnmatch("*.py", path, 0) == 0;

    if (text == NULL || command[0] != '\0' || strchr(path, '/') != NULL) {
        return;
    }
    if (is_python ? sources_contain(text, "app.run(|serve_forever(|uvicorn.run(|run_app(") &&
                        !python_starts_debugger(text)
                  : strstr(text, ".listen(") != NULL) {
        (void)snprintf(command, COMMAND_SIZE, "%s %.60s", is_python ? "python3" : "node", path);
    }
}

static void find_package_script(const char *folder, char out[static COMMAND_SIZE])
{
    static const char *const names[] = {"start:prod", "start:production", "prod", "serve",
                                        "server"};
    struct fly_error ignored = {0};
    json_t *package = NULL;

    (void)node_read(folder, &package, &ignored);
    for (size_t i = 0; out[0] == '\0' && i < FLY_ARRAY_COUNT(names); i++) {
        const char *script = node_script(package, names[i]);
        if (script != NULL && detect_has_word(script, "node tsx ts-node")) {
            (void)snprintf(out, COMMAND_SIZE, "npm run %s", names[i]);
        }
    }
    json_decref(package);
}

/* Such a program may be a tool, or may serve its working directory, so only the user starts it. */
static bool find_likely_command(const char *folder, char out[static COMMAND_SIZE])
{
    char name[NAME_MAX + 1];
    char src[PATH_MAX];

    out[0] = '\0';
    (void)snprintf(src, sizeof src, "%s/src", folder);
    if (find_entries(folder, is_runnable_package, name) > 0) {
        (void)snprintf(out, COMMAND_SIZE, "python3 -m %.60s", name);
    } else if (app_has(folder, "src") && find_entries(src, is_runnable_package, name) > 0) {
        (void)snprintf(out, COMMAND_SIZE, "PYTHONPATH=src:$PYTHONPATH python3 -m %.60s", name);
    } else {
        find_package_script(folder, out);
        sources_walk(folder, ".py .js .mjs .cjs", find_server_script, out);
    }
    return out[0] != '\0';
}

static void advise_by_layout(const char *folder, char advice[static ADVICE_SIZE])
{
    char marker[APP_WORD_SIZE];
    char name[NAME_MAX + 1];
    const char *nested = detect_find_nested_dockerfile(folder);

    if (nested != NULL) { /* its context is usually the whole repository */
        (void)snprintf(advice, ADVICE_SIZE, DOCKERFILE_ADVICE("%s"), nested);
    } else if (find_entries(folder, is_production_project, name) > 0) {
        (void)snprintf(advice, ADVICE_SIZE,
                       "; to deploy the project for production, use --file %.60s", name);
    } else if (find_entries(folder, is_workspace_image, name) > 0) {
        (void)snprintf(advice, ADVICE_SIZE, DOCKERFILE_ADVICE("%.60s/Dockerfile"), name);
    } else if (find_entries(folder, is_workspace_program, name) > 0) {
        (void)snprintf(advice, ADVICE_SIZE,
                       "; for a package of this workspace, try `web: cd %.60s && npm start`", name);
    } else if (app_has(folder, "CMakeLists.txt") || app_has(folder, "configure.ac")) {
        (void)snprintf(advice, ADVICE_SIZE, "; to compile this source, add a Dockerfile");
    } else if (find_entries(folder, has_server_project, name) > 0 ||
               find_entries(folder, has_project, name) > 0) {
        (void)snprintf(advice, ADVICE_SIZE,
                       "; if the app is in a subdirectory, use --subdirectory %.60s", name);
    } else if (detect_find_page_directory(folder, name)) {
        (void)snprintf(advice, ADVICE_SIZE,
                       "; to serve the pages of a directory, use --document-root %.60s", name);
    } else if (detect_find_php_script(folder, name)) {
        (void)snprintf(advice, ADVICE_SIZE,
                       "; for PHP, name the first page in .htaccess, as in: DirectoryIndex %.60s",
                       name);
    } else if (!app_find_marker(folder, marker) && find_entries(folder, is_page, name) > 0) {
        (void)snprintf(advice, ADVICE_SIZE, "; for a static site, rename %.60s to index.html",
                       name);
    }
}

enum fly_status detect_say_nothing_found(const char *folder, struct fly_error *error)
{
    static const char *const others[] = {"captain-definition", "config/deploy.yml"};
    char command[COMMAND_SIZE];
    char advice[ADVICE_SIZE] = "";

    for (size_t i = 0; i < FLY_ARRAY_COUNT(others); i++) {
        if (app_has(folder, others[i])) {
            return fly_error_set(error, FLY_NOT_FOUND,
                                 "%s is not supported: add a Procfile with a line such as web: "
                                 "python3 app.py, or deploy the app's image by name",
                                 others[i]);
        }
    }
    const char *other = detect_find_other_dockerfile(folder);
    if (other != NULL) {
        return fly_error_set(error, FLY_NOT_FOUND,
                             "cannot detect a start command: to build %s, rename it to Dockerfile",
                             other);
    }
    if (find_likely_command(folder, command)) {
        return fly_error_set(error, FLY_NOT_FOUND,
                             "cannot detect a start command: give the command after --, or add a "
                             "Procfile with the line `web: %s`, and the options that the program "
                             "needs to limit access",
                             command);
    }
    advise_by_layout(folder, advice);
    return fly_error_set(error, FLY_NOT_FOUND,
                         "cannot detect a start command: give the command after --, or add a "
                         "Procfile with a line such as web: ./server%s",
                         advice);
}
