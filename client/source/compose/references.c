/* references - checks that a resolved project is consistent, and drops unused resources. */
#include <string.h>

#include "client/source/compose/parts.h"
#include "proto/base/check.h"

struct check {
    struct compose_reader *reader;
    json_t *project;
    json_t *used; /* section: the resources that a service refers to */
    const char *name;
    json_t *service;
    json_t *origin;
};

static bool refuse(const struct check *c, const char *key, const char *what)
{
    return compose_refuse(c->reader, compose_below(c->origin, key), "service %.64s %s", c->name,
                          what);
}

static bool use(const struct check *c, const char *section, const char *name)
{
    json_t *resource = json_object_get(json_object_get(c->project, section), name);

    if (resource == NULL) {
        return compose_refuse(c->reader, compose_below(c->origin, section),
                              "service %.64s refers to %.64s, which the top-level key %s does not "
                              "define",
                              c->name, name != NULL ? name : "an empty source", section);
    }
    (void)json_object_set(compose_member(c->used, section), name, resource);
    return true;
}

static bool use_sources(const struct check *c, const char *section, const json_t *list)
{
    bool ok = true;

    for (size_t i = 0; ok && i < json_array_size(list); i++) {
        ok = use(c, section, compose_text(json_array_get(list, i), "source"));
    }
    return ok;
}

static bool check_mounts(const struct check *c)
{
    const json_t *mounts = json_object_get(c->service, "volumes");
    bool ok = true;

    for (size_t i = 0; ok && i < json_array_size(mounts); i++) {
        const char *type = compose_text(json_array_get(mounts, i), "type");
        const char *source = compose_text(json_array_get(mounts, i), "source");
        if (type == NULL || compose_text(json_array_get(mounts, i), "target") == NULL) {
            ok = refuse(c, "volumes", "has a mount without a type or a target");
        } else if (strcmp(type, "bind") == 0 && source == NULL) {
            ok = refuse(c, "volumes", "has a bind mount without a source");
        } else if (strcmp(type, "volume") == 0 && source != NULL) {
            ok = use(c, "volumes", source);
        }
    }
    return ok;
}

static bool check_dependencies(const struct check *c)
{
    const json_t *services = json_object_get(c->project, "services");
    const char *name = NULL;
    const json_t *dependency = NULL;

    json_object_foreach(json_object_get(c->service, "depends_on"), name, dependency)
    {
        const char *condition = compose_text(dependency, "condition");
        if (strcmp(condition, "service_started") != 0 &&
            strcmp(condition, "service_healthy") != 0 &&
            strcmp(condition, "service_completed_successfully") != 0) {
            return refuse(c, "depends_on",
                          "needs the condition service_started, service_healthy or "
                          "service_completed_successfully");
        }
        if (json_object_get(services, name) == NULL &&
            json_is_true(json_object_get(dependency, "required"))) {
            return compose_refuse(c->reader, compose_below(c->origin, "depends_on"),
                                  "service %.64s depends on %.64s, which is not defined or whose "
                                  "profile is not active",
                                  c->name, name);
        }
    }
    return true;
}

static bool check_service(const struct check *c)
{
    static const char allowed[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
    json_t *networks = json_object_get(c->service, "networks");
    const json_t *build = json_object_get(c->service, "build");
    const char *name = NULL;
    const json_t *attachment = NULL;

    if (c->name[0] == '\0' || c->name[strspn(c->name, allowed)] != '\0') {
        return refuse(c, "", "needs a name of letters, digits, . _ and -");
    }
    if (build == NULL && json_object_get(c->service, "image") == NULL &&
        json_object_get(c->service, "provider") == NULL) {
        return refuse(c, "", "needs an image or a build");
    }
    if (networks != NULL && json_object_get(c->service, "network_mode") != NULL) {
        return refuse(c, "networks", "cannot have both networks and network_mode");
    }
    json_object_foreach(networks, name, attachment)
    {
        if (!use(c, "networks", name)) {
            return false;
        }
    }
    return check_mounts(c) && check_dependencies(c) &&
           use_sources(c, "secrets", json_object_get(c->service, "secrets")) &&
           use_sources(c, "secrets", json_object_get(build, "secrets")) &&
           use_sources(c, "configs", json_object_get(c->service, "configs"));
}

/* A dependency of the service that is still in `waiting`, or NULL. */
static const char *awaited(const json_t *waiting, const json_t *service)
{
    const char *name = NULL;
    const json_t *dependency = NULL;

    json_object_foreach(json_object_get(service, "depends_on"), name, dependency)
    {
        if (json_object_get(waiting, name) != NULL) {
            return name;
        }
    }
    return NULL;
}

static bool check_order(struct compose_reader *r, json_t *services, json_t *origins)
{
    json_t *waiting = json_copy(services);
    const char *name = NULL;
    const json_t *service = NULL;
    void *next = NULL;

    for (size_t before = 0; before != json_object_size(waiting);) {
        before = json_object_size(waiting);
        json_object_foreach_safe(waiting, next, name, service)
        {
            if (awaited(waiting, service) == NULL) {
                (void)json_object_del(waiting, name);
            }
        }
    }
    name = json_object_iter_key(json_object_iter(waiting));
    for (size_t i = 0; i < json_object_size(waiting); i++) { /* these steps end on the cycle */
        name = awaited(waiting, json_object_get(waiting, name));
    }
    const bool ok =
        name == NULL || compose_refuse(r, compose_below(compose_below(origins, name), "depends_on"),
                                       "depends_on forms a cycle through %.64s and %.64s", name,
                                       awaited(waiting, json_object_get(waiting, name)));
    json_decref(waiting);
    return ok;
}

bool compose_check_references(struct compose_reader *r, const struct compose_document *project)
{
    static const char *const sections[] = {"volumes", "networks", "secrets", "configs"};
    json_t *services = json_object_get(project->values, "services");
    json_t *origins = compose_below(project->origins, "services");
    struct check c = {.reader = r, .project = project->values, .used = json_object()};
    bool ok =
        json_object_size(services) <= COMPOSE_SERVICES_MAX ||
        compose_refuse(r, origins, "a project is limited to %d services", COMPOSE_SERVICES_MAX);

    json_object_foreach(services, c.name, c.service)
    {
        c.origin = compose_below(origins, c.name);
        ok = ok && check_service(&c);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(sections); i++) {
        (void)json_object_del(project->values, sections[i]);
    }
    (void)json_object_update(project->values, c.used);
    json_decref(c.used);
    return ok && check_order(r, services, origins);
}
