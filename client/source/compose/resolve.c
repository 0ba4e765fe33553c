/* resolve - applies profiles and defaults to the merged files, and folds in files of variables. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/note_folds.h"
#include "client/source/compose/parts.h"
#include "proto/base/check.h"

static bool is_active(const json_t *service, const json_t *profiles)
{
    const json_t *own = json_object_get(service, "profiles");
    bool active = json_array_size(own) == 0 || compose_contains(profiles, "*");

    for (size_t i = 0; i < json_array_size(own); i++) {
        active = active || compose_contains(profiles, json_string_value(json_array_get(own, i)));
    }
    return active;
}

/* A name without a value takes the project's variable, if that is set. */
static void inherit(const struct compose_reader *r, json_t *pairs, bool drops_unset)
{
    const char *name = NULL;
    const json_t *value = NULL;
    void *next = NULL;

    json_object_foreach_safe(pairs, next, name, value)
    {
        if (json_is_null(value) && compose_variable(r, name) != NULL) {
            (void)json_object_set(pairs, name, json_object_get(r->variables, name));
        } else if (json_is_null(value) && drops_unset) {
            (void)json_object_del(pairs, name);
        }
    }
}

/* Folds the files under `files_key` into the mapping under `key`, which takes precedence. */
static bool fold_files(struct compose_reader *r, json_t *service, json_t *origin,
                       const char *files_key, const char *key)
{
    const json_t *files = json_object_get(service, files_key);
    json_t *pairs = json_object();
    bool ok = true;

    origin = compose_below(origin, files_key);
    for (size_t i = 0; ok && i < json_array_size(files); i++) {
        const json_t *file = json_array_get(files, i);
        const char *path =
            json_is_string(file) ? json_string_value(file) : compose_text(file, "path");
        const char *format = compose_text(file, "format");
        if (path == NULL || (format != NULL && strcmp(format, "raw") != 0)) {
            ok =
                compose_refuse(r, origin, "%s needs a path, and its only format is raw", files_key);
        } else {
            ok = compose_env_file(r, origin, path, format != NULL, pairs) ||
                 (r->error->status == FLY_NOT_FOUND &&
                  (r->request->skips_missing_env_files ||
                   json_is_false(json_object_get(file, "required"))));
        }
    }
    (void)json_object_update(pairs, json_object_get(service, key));
    (void)json_object_set_new(service, key, pairs);
    (void)json_object_del(service, files_key);
    return ok;
}

static bool is_zero(const json_t *value)
{
    return json_is_false(value) || (json_is_string(value) && json_string_length(value) == 0) ||
           (json_is_array(value) && json_array_size(value) == 0) ||
           (json_is_object(value) && json_object_size(value) == 0) ||
           (json_is_integer(value) && json_integer_value(value) == 0);
}

/* Docker Compose leaves out empty values, except where they differ from an absent key. */
static void drop_zeros(json_t *object)
{
    static const char *const kept[] = {"command",   "entrypoint",  "init",        "scale",
                                       "attach",    "required",    "retries",     "bind",
                                       "volume",    "ipam",        "replicas",    "resources",
                                       "placement", "enable_ipv4", "enable_ipv6", "healthcheck"};
    const char *key = NULL;
    const json_t *value = NULL;
    void *next = NULL;

    json_object_foreach_safe(object, next, key, value)
    {
        bool drops = is_zero(value);
        for (size_t i = 0; i < FLY_ARRAY_COUNT(kept); i++) {
            drops = drops && strcmp(key, kept[i]) != 0;
        }
        if (drops) {
            (void)json_object_del(object, key);
        }
    }
}

/* `reference` is SERVICE or SERVICE:MORE. */
static void imply_dependency(json_t *service, const char *reference, bool restart)
{
    json_t *all = compose_member(service, "depends_on");
    const size_t size = strcspn(reference, ":");

    if (json_object_getn(all, reference, size) == NULL) {
        (void)json_object_setn_new(all, reference, size, json_pack("{s:b}", "restart", restart));
    }
}

static void resolve_dependencies(json_t *service)
{
    static const char *const shared[] = {"network_mode", "ipc", "pid", "uts", "cgroup"};
    const json_t *links = json_object_get(service, "links");
    const json_t *lenders = json_object_get(service, "volumes_from");
    const char *name = NULL;
    json_t *dependency = NULL;

    for (size_t i = 0; i < json_array_size(links); i++) {
        imply_dependency(service, json_string_value(json_array_get(links, i)), true);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(shared); i++) {
        const char *mode = compose_text(service, shared[i]);
        if (mode != NULL && strncmp(mode, "service:", 8) == 0) {
            imply_dependency(service, mode + 8, true);
        }
    }
    for (size_t i = 0; i < json_array_size(lenders); i++) {
        const char *lender = json_string_value(json_array_get(lenders, i));
        if (strncmp(lender, "container:", 10) != 0) {
            imply_dependency(service, lender, false);
        }
    }
    json_object_foreach(json_object_get(service, "depends_on"), name, dependency)
    {
        compose_default(dependency, "condition", json_string("service_started"));
        compose_default(dependency, "required", json_true());
        drop_zeros(dependency);
    }
}

static void resolve_mounts(json_t *service)
{
    const json_t *mounts = json_object_get(service, "volumes");
    const json_t *secrets = json_object_get(service, "secrets");

    for (size_t i = 0; i < json_array_size(mounts); i++) {
        json_t *mount = json_array_get(mounts, i);
        json_t *bind = json_object_get(mount, "bind");
        const char *target = compose_text(mount, "target");
        if (target != NULL && target[0] != '\0') {
            (void)json_object_set_new(mount, "target", compose_join(".", target));
        }
        if (json_is_true(json_object_get(bind, "create_host_path"))) {
            (void)json_object_del(bind, "create_host_path");
        }
        drop_zeros(json_object_get(mount, "volume"));
        drop_zeros(mount);
    }
    for (size_t i = 0; i < json_array_size(secrets); i++) {
        const char *source = compose_text(json_array_get(secrets, i), "source");
        if (source != NULL) {
            compose_default(json_array_get(secrets, i), "target",
                            json_sprintf("/run/secrets/%s", source));
        }
    }
}

/* resolve_build removes them from the project, as Docker Compose does. */
static void list_open_arguments(const struct compose_reader *r, const char *service_name,
                                const json_t *service)
{
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(json_object_get(json_object_get(service, "build"), "args"), name, value)
    {
        if (json_is_null(value) && compose_variable(r, name) == NULL) {
            (void)json_object_set_new(compose_member(r->open_arguments, service_name), name,
                                      json_true());
        }
    }
}

static void resolve_build(const struct compose_reader *r, json_t *build)
{
    inherit(r, json_object_get(build, "args"), true);
    drop_zeros(build);
    compose_default(build, "context", json_string("."));
    if (json_object_get(build, "dockerfile_inline") == NULL) {
        compose_default(build, "dockerfile", json_string("Dockerfile"));
    }
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(json_string_value(*(json_t *const *)a), json_string_value(*(json_t *const *)b));
}

static void sort_texts(json_t *list)
{
    const size_t count = json_array_size(list);
    json_t **items = calloc(count + 1, sizeof(json_t *));

    FLY_CHECK(items != NULL);
    for (size_t i = 0; i < count; i++) {
        items[i] = json_incref(json_array_get(list, i));
    }
    qsort(items, count, sizeof(json_t *), compare_texts);
    for (size_t i = 0; i < count; i++) {
        (void)json_array_set_new(list, i, items[i]);
    }
    free(items);
}

static bool resolve_service(struct compose_reader *r, json_t *service, json_t *origin)
{
    json_t *deploy = json_object_get(service, "deploy");
    json_t *scale = json_object_get(service, "scale");
    const char *pull = compose_text(service, "pull_policy");

    if (pull != NULL && strcmp(pull, "if_not_present") == 0) {
        (void)json_object_set_new(service, "pull_policy", json_string("missing"));
    }
    compose_default(service, "command", json_null());
    compose_default(service, "entrypoint", json_null());
    compose_default(deploy, "resources", json_object());
    compose_default(deploy, "placement", json_object());
    compose_default(deploy, "replicas", json_incref(scale));
    resolve_build(r, json_object_get(service, "build"));
    resolve_dependencies(service);
    resolve_mounts(service);
    compose_drop_duplicates(service);
    sort_texts(json_object_get(service, "extra_hosts"));
    inherit(r, json_object_get(service, "environment"), false);
    if (!fold_files(r, service, origin, "env_file", "environment") ||
        !fold_files(r, service, origin, "label_file", "labels")) {
        return false;
    }
    drop_zeros(json_object_get(service, "healthcheck"));
    drop_zeros(service);
    if (json_object_get(service, "network_mode") == NULL) {
        compose_default(service, "networks", json_pack("{s:n}", "default"));
    }
    return true;
}

static void resolve_resources(json_t *values, const char *section)
{
    const char *project = compose_text(values, "name");
    const char *name = NULL;
    json_t *resource = NULL;

    json_object_foreach(json_object_get(values, section), name, resource)
    {
        const json_t *external = json_object_get(resource, "external");
        if (json_is_object(external)) { /* the older form, with a name inside */
            compose_default(resource, "name", compose_to_text(json_object_get(external, "name")));
            (void)json_object_set_new(resource, "external", json_true());
        }
        drop_zeros(resource);
        compose_default(resource, "name",
                        json_object_get(resource, "external") != NULL
                            ? json_string(name)
                            : json_sprintf("%s_%s", project, name));
        if (strcmp(section, "networks") == 0) {
            compose_default(resource, "ipam", json_object());
        }
    }
}

bool compose_resolve(struct compose_reader *r, const struct compose_document *project,
                     const json_t *profiles)
{
    static const char *const sections[] = {"volumes", "networks", "secrets", "configs"};
    json_t *services = compose_member(project->values, "services");
    json_t *origins = compose_below(project->origins, "services");
    const char *name = NULL;
    json_t *service = NULL;
    void *next = NULL;

    json_object_foreach_safe(services, next, name, service)
    {
        if (!is_active(service, profiles)) {
            (void)json_object_set_new(r->inactive, name, json_true());
            (void)json_object_del(services, name);
            continue;
        }
        list_open_arguments(r, name, service);
        if (!resolve_service(r, service, compose_below(origins, name))) {
            return false;
        }
    }
    if (json_object_del(project->values, "version") == 0) {
        const char *line = compose_text(json_object_get(project->origins, "version"), ORIGIN_LINE);
        const char *place = line != NULL ? line : "the project";
        json_t *file = json_stringn(place, strcspn(place, ":"));
        json_t *note = json_sprintf("%s: version: has no effect: the key is obsolete", place);
        note_folds_add(r->folds, json_string_value(note),
                       (struct note_fold){json_string_value(file), FOLD_IGNORED, "version"});
        (void)json_array_append_new(r->warnings, note);
        json_decref(file);
    }
    (void)compose_member(compose_member(project->values, "networks"), "default");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(sections); i++) {
        resolve_resources(project->values, sections[i]);
    }
    return true;
}
