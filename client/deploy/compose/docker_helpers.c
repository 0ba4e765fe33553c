#include "client/deploy/compose/docker_helpers.h"

#include <string.h>

#include "client/deploy/compose/values.h"
#include "proto/base/check.h"

/* By the last part of the image's name. */
static const struct {
    const char *images;
    const char *instead;
} helpers[] = {
    {"watchtower ouroboros diun wud whats-up-docker dockcheck",
     "'flyrpc apps outdated' finds newer images"},
    {"autoheal docker-autoheal deunhealth",
     "'x-flylight: {health_restart_after: 30s}' restarts an unhealthy service"},
    {"dozzle logspout", "'flyrpc logs' and the dashboard show the logs"},
    {"docker-gc docker-gc-cron docker-custodian", "hosts remove unused images themselves"},
};

static bool needs_docker(const struct stack_service *service)
{
    for (size_t i = 0; i < json_array_size(service->mounts); i++) {
        const char *source = value_member(json_array_get(service->mounts, i), "source");
        const char *name = strrchr(source, '/');
        if (name != NULL && strcmp(name, "/docker.sock") == 0) {
            return true;
        }
    }
    return value_is_true(json_object_get(service->config, "use_api_socket"));
}

/* What takes the helper's place; NULL: its image is not a known helper. */
static const char *find_replacement(const struct stack_service *service)
{
    const char *image = value_member(service->config, "image");
    const char *slash = strrchr(image, '/');
    const char *last = slash != NULL ? slash + 1 : image;
    const char *name = stack_format("%.*s", (int)strcspn(last, ":@"), last);

    for (size_t i = 0; i < FLY_ARRAY_COUNT(helpers); i++) {
        if (value_is_one_of(name, helpers[i].images)) {
            return helpers[i].instead;
        }
    }
    return NULL;
}

/* Whether the project has other services, and none of them depends on this one. */
static bool is_dispensable(const struct stack_service *service)
{
    const struct stack *stack = service->stack;

    for (size_t i = 0; i < stack->count; i++) {
        const json_t *dependency =
            stack_get(SERVICE_KEY(&stack->services[i], "depends_on", service->name));
        if (dependency != NULL && strcmp(value_member(dependency, "required"), "false") != 0) {
            return false;
        }
    }
    return stack->count > 1;
}

static void advise(const struct stack_service *service)
{
    const struct stack_key key = SERVICE_KEY(service, NULL);
    const char *instead = find_replacement(service);
    const char *how = json_array_size(json_object_get(service->config, "profiles")) > 0
                          ? "change its profiles to the line 'profiles: [docker-only]'"
                          : "add the line 'profiles: [docker-only]' to the service";

    if (instead != NULL) {
        stack_refuse(key, "this service only looks after Docker; here, %s. To leave it out, %s",
                     instead, how);
    } else if (json_array_size(json_object_get(service->config, "ports")) == 0) {
        stack_refuse(key, "if this service only looks after Docker, leave it out: %s", how);
    }
}

void docker_helpers_advise(const struct stack *stack)
{
    for (size_t i = 0; i < stack->count; i++) {
        if (needs_docker(&stack->services[i]) && is_dispensable(&stack->services[i])) {
            advise(&stack->services[i]);
        }
    }
}
