/* compose - chooses a project's files, variables, profiles and name, and runs the reader's steps.
 */
#include "client/source/compose/compose.h"

#include <ctype.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/advice.h"
#include "client/source/compose/parts.h"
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
        const bool hidden =
            r->request->clone != NULL && strncmp(*entry, "FLYRPC_", strlen("FLYRPC_")) == 0;
        if (sign != NULL && !hidden) {
            (void)json_object_setn_new(r->shell, *entry, (size_t)(sign - *entry), json_false());
            (void)json_object_setn_new(r->variables, *entry, (size_t)(sign - *entry),
                                       json_string(sign + 1));
        }
    }
    (void)json_object_update(r->variables, r->request->variables);
    for (size_t i = 0; ok && i < json_array_size(paths); i++) {
        ok = compose_variables_file(r, NULL, json_string_value(json_array_get(paths, i)), found);
    }
    if (json_array_size(paths) == 0 && compose_file_exists(r->request->directory, ".env")) {
        ok = compose_variables_file(r, NULL, ".env", found);
    }
    (void)json_object_update_missing(r->variables, found);
    json_decref(found);
    compose_settle_variables(r->variables, "COMPOSE_");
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

static json_t *choose_files(const struct compose_reader *r, const json_t *given)
{
    const char *directory = r->request->directory;
    const char *separator = compose_variable(r, "COMPOSE_PATH_SEPARATOR");
    json_t *paths = choose_list(given, compose_variable(r, "COMPOSE_FILE"),
                                separator != NULL ? separator : ":");

    if (json_array_size(paths) == 0) {
        const char *main = compose_find(directory);
        (void)json_array_append_new(paths, json_string(main != NULL ? main : usual[0]));
        (void)json_array_append_new(
            paths, json_string(first_existing(directory, overrides, FLY_ARRAY_COUNT(overrides))));
    }
    return paths;
}

static bool lists_file(const json_t *paths, const char *path)
{
    json_t *wanted = compose_join(".", path);
    bool found = false;

    for (size_t i = 0; i < json_array_size(paths) && !found; i++) {
        json_t *clean = compose_join(".", json_string_value(json_array_get(paths, i)));
        found = json_equal(clean, wanted);
        json_decref(clean);
    }
    json_decref(wanted);
    return found;
}

/* As in Docker Compose, a list of files replaces the default ones. */
static void warn_about_skipped_files(const struct compose_reader *r)
{
    json_t *paths = choose_files(r, NULL);
    const char *first = json_string_value(json_array_get(paths, 0));
    const bool reads_first = first != NULL && lists_file(r->request->files, first);

    for (size_t i = 1; reads_first && i < json_array_size(paths); i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        if (!lists_file(r->files, path)) {
            (void)json_array_append_new(
                r->warnings, json_sprintf("%s is not read, because --file chooses the files: to "
                                          "apply it, give it as a further --file after the others",
                                          path));
        }
    }
    json_decref(paths);
}

static void take_shell_variables(const struct compose_reader *r, json_t *values)
{
    const char *name = NULL;
    const json_t *used = NULL;

    json_object_foreach(r->shell, name, used)
    {
        if (json_is_true(used) && strcmp(name, "COMPOSE_PROJECT_NAME") != 0) {
            (void)json_object_set(values, name, json_object_get(r->variables, name));
        }
        if (json_is_true(used) && r->request->clone != NULL) {
            (void)json_array_append_new(
                r->warnings, json_sprintf("the repository takes %s from your shell", name));
        }
    }
}

json_t *compose_file_list(const char *directory, const char *name)
{
    const struct compose_request request = {.directory = directory, .confined = true};
    const char *chosen = getenv("COMPOSE_FILE");
    struct fly_error ignored = {0};
    struct compose_reader r = {.request = &request,
                               .variables = json_object(),
                               .unset = json_object(),
                               .warnings = json_array(),
                               .error = &ignored};

    (void)json_object_set_new(r.variables, "COMPOSE_FILE", json_string(chosen));
    (void)read_variables(&r);
    json_t *paths = choose_files(&r, NULL);
    if (!lists_file(paths, name)) {
        (void)json_array_clear(paths);
        (void)json_array_append_new(paths, json_string(name));
        (void)json_array_append_new(
            paths, json_string(first_existing(directory, overrides, FLY_ARRAY_COUNT(overrides))));
    }
    json_decref(r.variables);
    json_decref(r.unset);
    json_decref(r.warnings);
    return paths;
}

json_t *compose_file_options(const char *directory, const char *name)
{
    json_t *paths = compose_file_list(directory, name);
    json_t *options = json_string_nocheck(advice_of_values("file", paths).text);

    json_decref(paths);
    return options;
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
    json_t *paths = choose_files(r, r->request->files);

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
                                        .folds = json_object(),
                                        .origins = json_object(),
                                        .split = json_object(),
                                        .inactive = json_object(),
                                        .open_arguments = json_object(),
                                        .texts = json_object(),
                                        .variable_files = json_object(),
                                        .shell = json_object()};
    const struct compose_document document = {project->config, project->origins};
    struct compose_reader r = {.request = request,
                               .variables = json_object(),
                               .unset = json_object(),
                               .shell = json_object(),
                               .split = project->split,
                               .inactive = project->inactive,
                               .open_arguments = project->open_arguments,
                               .files = project->files,
                               .texts = project->texts,
                               .variable_files = project->variable_files,
                               .warnings = project->warnings,
                               .folds = project->folds,
                               .error = &cause};
    bool ok = read_variables(&r) && load_named(&r, &document);
    json_t *profiles =
        choose_list(request->profiles, compose_variable(&r, "COMPOSE_PROFILES"), ", ");

    ok = ok && compose_resolve(&r, &document, profiles) && compose_check_references(&r, &document);
    if (ok) {
        warn_about_skipped_files(&r);
        project->templates = compose_templates(&r, &document);
        ok = project->templates != NULL;
        take_shell_variables(&r, project->shell);
    }
    project->variables = r.variables;
    json_decref(profiles);
    json_decref(r.unset);
    json_decref(r.shell);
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
    json_decref(project->folds);
    json_decref(project->origins);
    json_decref(project->variables);
    json_decref(project->templates);
    json_decref(project->split);
    json_decref(project->inactive);
    json_decref(project->open_arguments);
    json_decref(project->texts);
    json_decref(project->variable_files);
    json_decref(project->shell);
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
