/* translate_service - a service's networks, names, dependencies and restart policy. */
#include <string.h>

#include "client/cli/arguments.h"
#include "client/deploy/compose/translate_parts.h"
#include "client/deploy/compose/values.h"
#include "proto/model/service.h"

enum { RESTARTS_MAX = 1000000 };

static void add_alias(Fly__V1__ServiceNetwork *network, const char *process, char *alias)
{
    bool known = alias[0] == '\0' || strcmp(alias, process) == 0;

    for (size_t i = 0; i < network->n_aliases; i++) {
        known = known || strcmp(network->aliases[i], alias) == 0;
    }
    if (!known) {
        network->aliases[network->n_aliases++] = alias;
    }
}

/* Docker also resolves the name and the host name of a container. */
static void add_network(const struct stack_service *service, Fly__V1__Service *out,
                        const char *name, const json_t *settings)
{
    Fly__V1__ServiceNetwork *network = deploy_allocate(sizeof *network);
    char *container = value_member(service->config, "container_name");
    /* The settings of a copy still have the original's name for a container. */
    const char *original = json_string_value(json_array_get(service->stack->originals, 0));
    const char *app = original != NULL ? original : service->stack->app;
    size_t count = 0;
    char **aliases = value_texts(json_object_get(settings, "aliases"), &count);

    fly__v1__service_network__init(network);
    network->name = (char *)(uintptr_t)name;
    network->aliases = (char **)deploy_allocate((count + 2) * sizeof(char *));
    add_alias(network, service->name,
              container[0] != '\0' ? container : stack_format("%s-%s-1", app, service->name));
    add_alias(network, service->name, value_member(service->config, "hostname"));
    for (size_t i = 0; i < count; i++) {
        add_alias(network, service->name, aliases[i]);
    }
    out->networks[out->n_networks++] = network;
}

static void take_network_mode(const struct stack_service *service, Fly__V1__Service *out,
                              const char *mode)
{
    out->internal = strcmp(mode, "none") == 0;
    if (value_is_one_of(mode, "bridge default")) { /* which connects only by links */
        add_network(service, out, stack_format("%s_bridge", service->stack->app), NULL);
    } else if (!value_is_one_of(mode, "host none")) {
        stack_refuse(SERVICE_KEY(service, "network_mode"),
                     "'%.80s' is not host, none, bridge or service:NAME: a service cannot share a "
                     "network namespace with a container outside its project",
                     mode);
    }
}

static void take_networks(const struct stack_service *service, Fly__V1__Service *out)
{
    json_t *all = json_object_get(service->config, "networks");
    const char *mode = value_member(service->config, "network_mode");
    const char *key = NULL;
    json_t *settings = NULL;

    out->networks = (Fly__V1__ServiceNetwork **)deploy_allocate((json_object_size(all) + 1) *
                                                                sizeof(Fly__V1__ServiceNetwork *));
    if (mode[0] != '\0') {
        take_network_mode(service, out, mode);
        return;
    }
    out->internal = json_object_size(all) > 0;
    json_object_foreach(all, key, settings)
    {
        add_network(service, out, stack_resource_name(service->stack, "networks", key), settings);
        out->internal =
            out->internal &&
            value_is_true(stack_get(STACK_KEY(service->stack, "networks", key, "internal")));
    }
}

static void take_links(const struct stack_service *service, Fly__V1__Service *out)
{
    size_t count = 0;
    char **texts = value_texts(json_object_get(service->config, "links"), &count);

    out->links = (Fly__V1__ServiceLink **)deploy_allocate(count * sizeof(Fly__V1__ServiceLink *));
    for (size_t i = 0; i < count; i++) {
        const size_t size = strcspn(texts[i], ":");
        if (texts[i][size] == ':') { /* the service's own name resolves anyway */
            Fly__V1__ServiceLink *link = deploy_allocate(sizeof *link);
            fly__v1__service_link__init(link);
            link->process = stack_format("%.*s", (int)size, texts[i]);
            link->alias = texts[i] + size + 1;
            out->links[out->n_links++] = link;
        }
    }
}

static void take_link_ports(const struct stack_service *service, Fly__V1__Service *out)
{
    const struct stack_key key = SERVICE_KEY(service, "x-flylight");
    const json_t *ports = json_object_get(stack_get(key), "link_ports");
    int64_t port = 0;

    if (ports != NULL && !json_is_array(ports)) {
        stack_refuse(key, "link_ports must be a list, such as [5432]");
    }
    out->link_ports = deploy_allocate(json_array_size(ports) * sizeof *out->link_ports);
    for (size_t i = 0; i < json_array_size(ports); i++) {
        if (value_integer(json_array_get(ports, i), 1, UINT16_MAX, &port)) {
            out->link_ports[out->n_link_ports++] = (uint32_t)port;
        } else {
            stack_refuse(key, "a link port must be a number from 1 to 65535");
        }
    }
}

static void add_dependency(const struct stack_service *service, Fly__V1__Service *out,
                           const char *name, const json_t *settings)
{
    const struct stack_key key = SERVICE_KEY(service, "depends_on", name);
    const struct stack_service *other = stack_find(service->stack, name);
    const char *condition = value_member(settings, "condition");
    Fly__V1__ServiceDependency *d = deploy_allocate(sizeof *d);

    fly__v1__service_dependency__init(d);
    d->process = (char *)(uintptr_t)name;
    d->optional = strcmp(value_member(settings, "required"), "false") == 0;
    d->restart = value_is_true(json_object_get(settings, "restart"));
    if (strcmp(condition, "service_healthy") == 0) {
        d->condition = FLY__V1__SERVICE_CONDITION__SERVICE_CONDITION_HEALTHY;
    } else if (strcmp(condition, "service_completed_successfully") == 0) {
        d->condition = FLY__V1__SERVICE_CONDITION__SERVICE_CONDITION_COMPLETED;
    } else if (strcmp(condition, "service_started") != 0) {
        stack_refuse(key, "unknown condition '%.40s'", condition);
    }
    if (other == NULL && !d->optional) {
        stack_refuse(key, "the service does not exist, or its profile is inactive");
    }
    out->depends_on[out->n_depends_on++] = d;
}

static void take_dependencies(const struct stack_service *service, Fly__V1__Service *out)
{
    json_t *all = json_object_get(service->config, "depends_on");
    const char *name = NULL;
    json_t *settings = NULL;

    out->depends_on = (Fly__V1__ServiceDependency **)deploy_allocate(
        json_object_size(all) * sizeof(Fly__V1__ServiceDependency *));
    json_object_foreach(all, name, settings)
    {
        add_dependency(service, out, name, settings);
    }
}

/* deploy.restart_policy takes precedence over restart. */
static void take_restart(struct stack_service *service, Fly__V1__Service *out)
{
    const struct stack_key policy = SERVICE_KEY(service, "deploy", "restart_policy");
    const struct stack_key key =
        stack_get(policy) != NULL ? policy : SERVICE_KEY(service, "restart");
    const char *text = stack_get(policy) != NULL ? value_member(stack_get(policy), "condition")
                                                 : value_text(stack_get(key));
    const size_t size = strcspn(text, ":");
    Fly__V1__Workload *w = stack_workload(service);

    if (strcmp(stack_format("%.*s", (int)size, text), "on-failure") == 0) {
        w->restart = FLY__V1__RESTART__RESTART_ON_FAILURE;
        out->max_restarts =
            text[size] == ':'
                ? command_number(text + size + 1, 6)
                : (uint32_t)value_number(
                      SERVICE_KEY(service, "deploy", "restart_policy", "max_attempts"),
                      RESTARTS_MAX);
    } else if (value_is_one_of(text, "always unless-stopped any") ||
               (text[0] == '\0' && stack_get(policy) != NULL)) {
        w->restart = FLY__V1__RESTART__RESTART_ALWAYS;
    } else if (text[0] == '\0' || value_is_one_of(text, "no none false")) {
        w->restart = FLY__V1__RESTART__RESTART_NO;
        service->process.one_off = text[0] != '\0';
    } else {
        stack_refuse(key, "'%.40s' is not no, always, unless-stopped or on-failure", text);
    }
    if (w->restart != FLY__V1__RESTART__RESTART_ON_FAILURE &&
        json_object_get(stack_get(policy), "max_attempts") != NULL) {
        stack_note(SERVICE_KEY(service, "deploy", "restart_policy", "max_attempts"),
                   "has no effect: it needs the condition on-failure");
    }
}

void translate_service(struct stack_service *service)
{
    Fly__V1__Service *out = deploy_allocate(sizeof *out);
    struct fly_error error = {0};

    fly__v1__service__init(out);
    out->app = (char *)(uintptr_t)service->stack->app;
    out->process = (char *)(uintptr_t)service->name;
    if (!translate_sharing(service, out)) {
        take_networks(service, out);
    }
    take_links(service, out);
    take_link_ports(service, out);
    take_dependencies(service, out);
    service->process.from_compose = true;
    take_restart(service, out);
    if (service_check(out, &error) != FLY_OK) {
        stack_refuse(SERVICE_KEY(service, NULL), "%s", error.text);
    }
    stack_workload(service)->service = out;
}
