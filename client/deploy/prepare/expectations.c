#include "client/deploy/prepare/expectations.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/deploy/prepare/build_arguments.h"
#include "client/deploy/rollout/log_signs.h"
#include "client/source/detect/run_example.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { NAMES_SIZE = 400 };

static bool matches(const char *pattern, const char *name)
{
    return fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static bool has_key(json_t *object, const char *pattern)
{
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(object, name, value)
    {
        if (matches(pattern, name)) {
            return true;
        }
    }
    return false;
}

void expectations_note_variables(struct deploy *d, const char *place, json_t *variables)
{
    const json_t *given = build_arguments_list_variables(d);
    char names[NAMES_SIZE + sizeof ", and more"] = "";
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(variables, name, value)
    {
        if (json_object_get(given, name) != NULL ||
            matches("@(NODE_ENV|PORT|TZ|?(P)[UG]ID)", name)) {
            continue;
        }
        const bool fits = strlen(names) + strlen(", ") + strlen(name) < NAMES_SIZE;
        (void)fly_append_string(names, sizeof names, names[0] != '\0' ? ", " : "");
        (void)fly_append_string(names, sizeof names, fits ? name : "and more");
        if (!fits) {
            break;
        }
    }
    if (names[0] != '\0') {
        (void)json_array_append_new(
            d->plan.app.notes,
            json_sprintf("%s: this example gives the app variables that this deploy does not set: "
                         "%s; add those that you need under [env] in flylight.toml, and your own "
                         "passwords and keys to the app's secrets",
                         place, names));
    }
}

static void read_readme(struct deploy *d, const char *name)
{
    char *text = malloc(APP_FILE_MAX);
    json_t *variables = json_object();
    struct fly_error ignored = {0};
    char place[APP_WORD_SIZE];

    FLY_CHECK(text != NULL);
    if (app_read(d->plan.source.path, name, text, &ignored) == FLY_OK) {
        const unsigned line = run_example_find(text, d->plan.input.name, variables);
        (void)snprintf(place, sizeof place, "%s:%u", name, line);
        expectations_note_variables(d, place, variables);
    }
    json_decref(variables);
    free(text);
}

/* An app with drivers for several databases lets its user choose. */
static const struct local_server *find_only_database(json_t *dependencies)
{
    static const struct {
        const char *packages;
        const char *server;
    } drivers[] = {{"@(pg|postgres|pg-promise)", "PostgreSQL"},
                   {"@(mysql?(2)|mariadb)", "MySQL"},
                   {"@(mongodb|mongoose)", "MongoDB"},
                   {"*@(sqlite|libsql|pglite|nedb|lowdb)*", ""}};
    const char *server = NULL;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(drivers); i++) {
        if (has_key(dependencies, drivers[i].packages)) {
            server = server == NULL ? drivers[i].server : "";
        }
    }
    return server != NULL ? log_signs_find_server(server) : NULL;
}

void expectations_read(struct deploy *d)
{
    static const char *const readmes[] = {"README.md", "readme.md", "Readme.md"};

    if (d->plan.app.kind != APP_PROGRAM && d->plan.app.kind != APP_BUILD) {
        return;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(readmes); i++) {
        read_readme(d, readmes[i]);
    }
    const bool has_database =
        d->plan.input.program.links.count > 0 ||
        has_key(build_arguments_list_variables(d), "*@(DATABASE|DB_|MONGO|POSTGRES|PGHOST|SQL)*");
    const bool has_project = json_array_size(json_object_get(d->alternative, "services")) > 0;
    if (!has_database && !has_project) {
        struct fly_error ignored = {0};
        json_t *package = NULL;
        (void)node_read(d->plan.source.path, &package, &ignored);
        d->target.likely_server = find_only_database(json_object_get(package, "dependencies"));
        json_decref(package);
    }
}
