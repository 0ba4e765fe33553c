/* load - reads Compose files, and follows `extends` and `include`. */
#include <stdlib.h>
#include <string.h>

#include "client/source/compose/parts.h"
#include "proto/base/check.h"

enum { EXTENDS_MAX = 32 };

static const char *const sections[] = {"services", "volumes", "networks", "secrets", "configs"};

static struct compose_document document_of(const json_t *pair)
{
    return (struct compose_document){json_array_get(pair, 0), json_array_get(pair, 1)};
}

static json_t *rebased(const char *directory, json_t *path)
{
    const char *text = json_string_value(path);
    const bool elsewhere = text == NULL || text[0] == '~' || strstr(text, "://") != NULL ||
                           strncmp(text, "git@", 4) == 0;

    return elsewhere ? json_incref(path) : compose_join(directory, text);
}

static void rebase_key(const char *directory, json_t *object, const char *key)
{
    json_t *value = json_object_get(object, key);

    for (size_t i = 0; i < json_array_size(value); i++) {
        (void)json_array_set_new(value, i, rebased(directory, json_array_get(value, i)));
    }
    if (json_is_string(value)) {
        (void)json_object_set_new(object, key, rebased(directory, value));
    }
}

static void rebase_service(const char *directory, json_t *service)
{
    const json_t *mounts = json_object_get(service, "volumes");
    const json_t *env_files = json_object_get(service, "env_file");

    rebase_key(directory, json_object_get(service, "build"), "context");
    rebase_key(directory, json_object_get(service, "extends"), "file");
    rebase_key(directory, service, "label_file");
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const char *type = compose_text(json_array_get(mounts, i), "type");
        if (type != NULL && strcmp(type, "bind") == 0) {
            rebase_key(directory, json_array_get(mounts, i), "source");
        }
    }
    for (size_t i = 0; i < json_array_size(env_files); i++) {
        rebase_key(directory, json_array_get(env_files, i), "path");
    }
}

/* Makes the paths of a document in `directory` relative to the project. */
static void rebase(const char *directory, json_t *values)
{
    const json_t *includes = json_object_get(values, "include");
    const char *name = NULL;
    json_t *item = NULL;

    json_object_foreach(json_object_get(values, "services"), name, item)
    {
        rebase_service(directory, item);
    }
    for (size_t i = 3; i < FLY_ARRAY_COUNT(sections); i++) {
        json_object_foreach(json_object_get(values, sections[i]), name, item)
        {
            rebase_key(directory, item, "file");
        }
    }
    for (size_t i = 0; i < json_array_size(includes); i++) {
        rebase_key(directory, json_array_get(includes, i), "path");
        rebase_key(directory, json_array_get(includes, i), "env_file");
        rebase_key(directory, json_array_get(includes, i), "project_directory");
    }
}

/* A list of [values, origins]. `directory` is NULL for the project's own files. */
static json_t *read_file(struct compose_reader *r, const json_t *origin, const char *path,
                         const char *directory)
{
    size_t size = 0;
    char *text = compose_file_text(r, origin, path, &size);
    json_t *documents = text != NULL ? compose_parse(r, path, text, size) : NULL;
    bool ok = documents != NULL;

    free(text);
    if (ok && json_array_size(documents) == 0) {
        ok = compose_refuse(r, NULL, "%s is empty", path);
    }
    for (size_t i = 0; ok && i < json_array_size(documents); i++) {
        const struct compose_document document = document_of(json_array_get(documents, i));
        ok = json_is_object(document.values) || (i > 0 && json_is_null(document.values))
                 ? compose_settle(r, &document, false) && compose_normalize(r, &document)
                 : compose_refuse(r, NULL, "%s:1: a Compose file must be a mapping", path);
        if (ok && directory != NULL) {
            rebase(directory, document.values);
        }
    }
    if (!compose_contains(r->files, path)) {
        (void)json_array_append_new(r->files, json_string(path));
    }
    if (!ok) {
        json_decref(documents);
    }
    return ok ? documents : NULL;
}

/* The first document of a file that a service extends. `cache` owns it. */
static json_t *extended_file(struct compose_reader *r, const json_t *origin, const char *path,
                             json_t *cache)
{
    if (json_object_get(cache, path) == NULL) {
        json_t *directory = compose_parent(path);
        (void)json_object_set_new(cache, path,
                                  read_file(r, origin, path, json_string_value(directory)));
        json_decref(directory);
    }
    return json_array_get(json_object_get(cache, path), 0);
}

/* Adds a copy of [values, origins] of the service, and of each service that it extends. */
static bool collect_chain(struct compose_reader *r, const json_t *pair, const char *name,
                          json_t *cache, json_t *chain)
{
    json_t *origin = NULL;

    while (json_array_size(chain) < EXTENDS_MAX) {
        const struct compose_document file = document_of(pair);
        json_t *service = json_object_get(json_object_get(file.values, "services"), name);
        if (service == NULL) {
            return compose_refuse(r, origin, "extends refers to the unknown service %.64s", name);
        }
        origin = compose_below(compose_below(file.origins, "services"), name);
        (void)json_array_append_new(
            chain, json_pack("[oo]", json_deep_copy(service), json_deep_copy(origin)));
        const json_t *extends = json_object_get(service, "extends");
        const char *path = compose_text(extends, "file");
        origin = compose_below(origin, "extends");
        name = compose_text(extends, "service");
        if (!compose_spend(r, origin, 8 * json_dumpb(service, NULL, 0, 0))) {
            return false;
        }
        if (name == NULL) {
            return extends == NULL || compose_refuse(r, origin, "extends needs a service");
        }
        pair = path != NULL ? extended_file(r, origin, path, cache) : pair;
        if (pair == NULL) {
            return false;
        }
    }
    return compose_refuse(r, origin, "extends forms a cycle, or has more than %d steps",
                          EXTENDS_MAX);
}

static bool extend_services(struct compose_reader *r, const json_t *pair)
{
    const struct compose_document document = document_of(pair);
    json_t *services = json_object_get(document.values, "services");
    json_t *cache = json_object();
    bool ok = true;

    for (void *at = json_object_iter(services); ok && at != NULL;
         at = json_object_iter_next(services, at)) {
        const char *name = json_object_iter_key(at);
        if (json_object_get(json_object_iter_value(at), "extends") == NULL) {
            continue;
        }
        json_t *chain = json_array();
        ok = collect_chain(r, pair, name, cache, chain);
        if (ok) {
            size_t i = json_array_size(chain) - 1;
            const struct compose_document base = document_of(json_array_get(chain, i));
            while (i-- > 0) {
                const struct compose_document over = document_of(json_array_get(chain, i));
                compose_merge(&base, &over);
            }
            (void)json_object_del(base.values, "extends");
            (void)json_object_iter_set(services, at, base.values);
            (void)json_object_set(json_object_get(document.origins, "services"), name,
                                  base.origins);
        }
        json_decref(chain);
    }
    json_decref(cache);
    return ok;
}

/* Merges files into `out`. Each `include` becomes [entry, origin, variables] in `includes`. */
static bool merge_files(struct compose_reader *r, const json_t *origin, const json_t *paths,
                        const char *directory, const struct compose_document *out, json_t *includes)
{
    bool ok = true;

    for (size_t i = 0; ok && i < json_array_size(paths); i++) {
        json_t *documents =
            read_file(r, origin, json_string_value(json_array_get(paths, i)), directory);
        ok = documents != NULL;
        for (size_t k = 0; ok && k < json_array_size(documents); k++) {
            const struct compose_document over = document_of(json_array_get(documents, k));
            ok = extend_services(r, json_array_get(documents, k));
            compose_merge(out, &over);
        }
        json_decref(documents);
    }
    const json_t *entries = json_object_get(out->values, "include");
    for (size_t i = 0; i < json_array_size(entries); i++) {
        (void)json_array_append_new(includes, json_pack("[OOO]", json_array_get(entries, i),
                                                        compose_below(out->origins, "include"),
                                                        r->variables));
    }
    (void)json_object_del(out->values, "include");
    return ok;
}

/* The including project may override what it includes. */
static void import(const struct compose_document *project, const struct compose_document *included,
                   const char *directory)
{
    const char *name = NULL;
    json_t *service = NULL;

    json_object_foreach(json_object_get(included->values, "services"), name, service)
    {
        compose_default(json_object_get(service, "build"), "context", json_string(directory));
    }
    (void)json_object_del(included->values, "name");
    compose_merge(included, project);
    (void)json_object_update(project->values, included->values);
    (void)json_object_update(project->origins, included->origins);
}

/* The including project's variables take precedence over those of the included project. */
static bool included_variables(struct compose_reader *r, const json_t *include,
                               const char *directory, json_t *variables)
{
    const json_t *paths = json_object_get(json_array_get(include, 0), "env_file");
    const json_t *origin = json_array_get(include, 1);
    json_t *usual = compose_join(directory, ".env");
    bool ok = true;

    r->variables = json_array_get(include, 2);
    for (size_t i = 0; ok && i < json_array_size(paths); i++) {
        ok = compose_variables_file(r, origin, json_string_value(json_array_get(paths, i)),
                                    variables);
    }
    if (paths == NULL && compose_file_exists(r->request->directory, json_string_value(usual))) {
        ok = compose_variables_file(r, origin, json_string_value(usual), variables);
    }
    json_decref(usual);
    (void)json_object_update(variables, r->variables);
    r->variables = variables;
    return ok;
}

static bool include_one(struct compose_reader *r, json_t *includes, size_t index,
                        const struct compose_document *project)
{
    const json_t *include = json_array_get(includes, index);
    const json_t *origin = json_array_get(include, 1);
    const json_t *paths = json_object_get(json_array_get(include, 0), "path");
    const char *first = json_string_value(json_array_get(paths, 0));

    if (first == NULL || strstr(first, "://") != NULL) {
        return compose_refuse(r, origin, "include needs the path of a local file");
    }
    if (index >= COMPOSE_FILES_MAX) {
        return compose_refuse(r, origin, "include forms a cycle, or names more than %d projects",
                              COMPOSE_FILES_MAX);
    }
    json_t *given = json_object_get(json_array_get(include, 0), "project_directory");
    json_t *directory = given != NULL ? json_incref(given) : compose_parent(first);
    json_t *variables = json_object();
    const struct compose_document included = {json_object(), json_object()};
    const bool ok =
        included_variables(r, include, json_string_value(directory), variables) &&
        merge_files(r, origin, paths, json_string_value(directory), &included, includes);
    if (ok) {
        import(project, &included, json_string_value(directory));
    }
    json_decref(included.values);
    json_decref(included.origins);
    json_decref(variables);
    json_decref(directory);
    return ok;
}

bool compose_load(struct compose_reader *r, json_t *paths, const struct compose_document *out)
{
    json_t *variables = r->variables;
    json_t *includes = json_array();
    bool ok = merge_files(r, NULL, paths, NULL, out, includes);

    for (size_t i = 0; ok && i < json_array_size(includes); i++) {
        ok = include_one(r, includes, i, out);
    }
    r->variables = variables;
    json_decref(includes);
    return ok;
}
