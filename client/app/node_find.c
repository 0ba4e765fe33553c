/* node_find - how a program for Node.js is started, and where its packages come from. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/app/app_parts.h"
#include "proto/base/check.h"

static const char install[] =
    "npm %s --cache /data/npm --no-audit --no-fund --%s=dev && rm -rf /data/npm";

/* They would stand between the program and its signals, if they are there at all. */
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

static void take_package(struct app *app, const char *folder, const json_t *package)
{
    const json_t *scripts = json_object_get(package, "scripts");
    const char *start = json_string_value(json_object_get(scripts, "start"));
    const char *prestart = json_string_value(json_object_get(scripts, "prestart"));
    const char *before = prestart != NULL ? prestart : "";
    const char *then = before[0] != '\0' ? " && " : "";
    const char *entry = json_string_value(json_object_get(package, "main"));
    const bool builds = json_is_string(json_object_get(scripts, "build"));
    const bool locked = app_has(folder, "package-lock.json");

    if (json_object_size(json_object_get(package, "dependencies")) > 0 || builds) {
        (void)snprintf(app->npm, sizeof app->npm, install, locked ? "ci" : "install",
                       builds ? "include" : "omit");
        (void)snprintf(app->build_npm, sizeof app->build_npm, "%s", builds ? "npm run build" : "");
    }
    if (start != NULL && runs_start(app->start)) {
        (void)snprintf(app->start, sizeof app->start, "%s%s%s", before, then, start);
    }
    if (app->kind != APP_UNKNOWN) {
        return;
    }
    if (start != NULL && start[0] != '\0') {
        app_start(app, "package.json: scripts.start", "%s%s%s", before, then, start);
    } else if (entry != NULL && app_has(folder, entry)) {
        app_start(app, "package.json: main", "node %s", entry);
    }
}

enum fly_status node_find(struct app *app, const char *folder, struct fly_error *error)
{
    static const char *const files[] = {"server.js", "app.js", "main.js", "index.js"};
    char *text = malloc(APP_FILE_MAX);

    FLY_CHECK(text != NULL);
    enum fly_status status = app_read(folder, "package.json", text, error);
    if (status == FLY_OK) {
        json_error_t wrong;
        json_t *package = json_loads(text, 0, &wrong);
        if (package == NULL) {
            status = fly_error_set(error, FLY_INVALID_ARGUMENT, "package.json:%d: %s", wrong.line,
                                   wrong.text);
        } else {
            take_package(app, folder, package);
        }
        json_decref(package);
    }
    free(text);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files) && app->kind == APP_UNKNOWN; i++) {
        if (app_has(folder, files[i])) {
            app_start(app, files[i], "node %s", files[i]);
        }
    }
    return status == FLY_NOT_FOUND ? FLY_OK : status;
}
