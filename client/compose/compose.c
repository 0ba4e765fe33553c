/* compose - chooses a project's files, variables, profiles and name, and runs the reader's steps.
 */
#include "client/compose/compose.h"

#include <ctype.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/compose/parts.h"
#include "proto/base/check.h"

static const char *const usual[] = {"compose.yaml", "compose.yml", "docker-compose.yml",
                                    "docker-compose.yaml"};
static const char *const overrides[] = {"compose.override.yml", "compose.override.yaml",
                                        "docker-compose.override.yml",
                                        "docker-compose.override.yaml"};

static const char *first_existing(const char *directory, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (compose_file_exists(directory, names[i])) {
            return names[i];
        }
    }
    return NULL;
}

const char *compose_find(const char *directory)
{
    return first_existing(directory, usual, FLY_ARRAY_COUNT(usual));
}

/* The process's environment takes precedence over the files. */
static bool read_variables(struct compose_reader *r)
{
    const json_t *paths = r->request->env_files;
    json_t *found = json_object();
    bool ok = true;

    for (char **entry = environ; !r->request->confined && *entry != NULL; entry++) {
        const char *sign = strchr(*entry, '=');
        if (sign != NULL) {
            (void)json_object_setn_new(r->variables, *entry, (size_t)(sign - *entry),
                                       json_string(sign + 1));
        }
    }
    for (size_t i = 0; ok && i < json_array_size(paths); i++) {
        ok = compose_env_file(r, NULL, json_string_value(json_array_get(paths, i)), false, found);
    }
    if (json_array_size(paths) == 0 && compose_file_exists(r->request->directory, ".env")) {
        ok = compose_env_file(r, NULL, ".env", false, found);
    }
    (void)json_object_update_missing(r->variables, found);
    json_decref(found);
    return ok;
}

/* `given`, or else the items of a variable. */
static json_t *choose_list(const json_t *given, const char *text, const char *separators)
{
    json_t *list = json_array_size(given) > 0 ? json_deep_copy(given) : json_array();

    while (json_array_size(given) == 0 && text != NULL &&
           *(text += strspn(text, separators)) != '\0') {
        const size_t size = strcspn(text, separators);
        (void)json_array_append_new(list, json_stringn(text, size));
        text += size;
    }
    return list;
}

static json_t *choose_files(const struct compose_reader *r)
{
    const char *directory = r->request->directory;
    const char *separator = compose_variable(r, "COMPOSE_PATH_SEPARATOR");
    json_t *paths = choose_list(r->request->files, compose_variable(r, "COMPOSE_FILE"),
                                separator != NULL ? separator : ":");

    if (json_array_size(paths) == 0) {
        const char *main = compose_find(directory);
        (void)json_array_append_new(paths, json_string(main != NULL ? main : usual[0]));
        (void)json_array_append_new(
            paths, json_string(first_existing(directory, overrides, FLY_ARRAY_COUNT(overrides))));
    }
    return paths;
}

/* Lower case, and only letters, digits, - and _. */
static void set_name(struct compose_reader *r, const char *wish)
{
    char name[NAME_MAX + 1];
    size_t size = 0;

    for (; *wish != '\0' && size < NAME_MAX; wish++) {
        const unsigned char c = (unsigned char)*wish;
        if ((c < 128 && isalnum(c)) || (size > 0 && (c == '-' || c == '_'))) {
            name[size++] = (char)tolower(c);
        }
    }
    (void)json_object_set_new(r->variables, "COMPOSE_PROJECT_NAME", json_stringn(name, size));
}

/* The files can refer to the project's name, so they are read again if they change the name. */
static bool load_named(struct compose_reader *r, const struct compose_document *project)
{
    const char *given =
        r->request->name != NULL ? r->request->name : compose_variable(r, "COMPOSE_PROJECT_NAME");
    const bool fixed = given != NULL && given[0] != '\0';
    char real[PATH_MAX];
    json_t *paths = choose_files(r);

    if (fixed) {
        set_name(r, given);
    } else {
        set_name(r, realpath(r->request->directory, real) != NULL ? strrchr(real, '/') : "");
    }
    const size_t warned = json_array_size(r->warnings);
    bool ok = compose_load(r, paths, project);
    const char *own = compose_text(project->values, "name");
    if (ok && !fixed && own != NULL && own[0] != '\0') {
        set_name(r, own);
        (void)json_object_clear(project->values);
        (void)json_object_clear(r->unset);
        while (json_array_remove(r->warnings, warned) == 0) {
        }
        r->expanded = 0;
        ok = compose_load(r, paths, project);
    }
    json_decref(paths);
    json_t *name = json_object_get(r->variables, "COMPOSE_PROJECT_NAME");
    (void)json_object_set(project->values, "name", name);
    return ok && (json_string_length(name) > 0 ||
                  compose_refuse(r, NULL, "the project needs a name with a letter or a digit"));
}

enum fly_status compose_read(const struct compose_request *request, struct compose_project *project,
                             struct fly_error *error)
{
    struct fly_error cause = {.status = FLY_OK};

    *project = (struct compose_project){.config = json_object(),
                                        .files = json_array(),
                                        .warnings = json_array(),
                                        .origins = json_object()};
    const struct compose_document document = {project->config, project->origins};
    struct compose_reader r = {.request = request,
                               .variables = json_object(),
                               .unset = json_object(),
                               .files = project->files,
                               .warnings = project->warnings,
                               .error = &cause};
    bool ok = read_variables(&r) && load_named(&r, &document);
    json_t *profiles =
        choose_list(request->profiles, compose_variable(&r, "COMPOSE_PROFILES"), ", ");

    ok = ok && compose_resolve(&r, &document, profiles) && compose_check_references(&r, &document);
    project->variables = r.variables;
    json_decref(profiles);
    json_decref(r.unset);
    if (!ok) {
        compose_free(project);
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s", cause.text);
    }
    return FLY_OK;
}

void compose_free(struct compose_project *project)
{
    json_decref(project->config);
    json_decref(project->files);
    json_decref(project->warnings);
    json_decref(project->origins);
    json_decref(project->variables);
    *project = (struct compose_project){.config = NULL};
}

const char *compose_origin(const struct compose_project *project, ...)
{
    const json_t *origin = project->origins;
    const char *line = json_string_value(json_array_get(project->files, 0));
    va_list keys;

    va_start(keys, project);
    for (const char *key = va_arg(keys, const char *); key != NULL;
         key = va_arg(keys, const char *)) {
        origin = json_object_get(origin, key);
        line = compose_text(origin, ORIGIN_LINE) != NULL ? compose_text(origin, ORIGIN_LINE) : line;
    }
    va_end(keys);
    return line;
}

json_t *compose_printable(const struct compose_project *project)
{
    char *text = json_dumps(project->config, JSON_COMPACT);
    FLY_CHECK(text != NULL);
    char *doubled = malloc(2 * strlen(text) + 1);
    size_t size = 0;

    FLY_CHECK(doubled != NULL);
    for (const char *c = text; *c != '\0'; c++) {
        doubled[size++] = *c;
        if (*c == '$') {
            doubled[size++] = '$';
        }
    }
    json_t *printable = json_loadb(doubled, size, 0, NULL);
    free(doubled);
    free(text);
    return printable;
}
