/* translate_container - the keys that configure a service's sandbox and its access to the host. */
#include <string.h>

#include "client/deploy/compose/translate_parts.h"
#include "client/deploy/compose/values.h"
#include "client/deploy/rollout/spec.h"
#include "client/lib/app_settings.h"
#include "proto/model/container/container.h"

enum { CORES_MAX = 4096, CPU_PERIOD_US = 100000 };

typedef void translate_step(const struct stack_service *service, Fly__V1__Container *c);

static bool flag(const struct stack_service *service, const char *key)
{
    return value_is_true(json_object_get(service->config, key));
}

static void add_tmpfs(Fly__V1__Container *c, const char *path, char *options)
{
    Fly__V1__Tmpfs *tmpfs = deploy_allocate(sizeof *tmpfs);

    fly__v1__tmpfs__init(tmpfs);
    tmpfs->path = value_clean_path(path);
    tmpfs->options = options;
    c->tmpfs[c->n_tmpfs++] = tmpfs;
}

static Fly__V1__HostPath *new_host_path(const char *source, const char *path, bool read_only)
{
    Fly__V1__HostPath *out = deploy_allocate(sizeof *out);

    fly__v1__host_path__init(out);
    out->source = value_clean_path(source);
    out->path = value_clean_path(path);
    out->read_only = read_only;
    return out;
}

static void take_mounts(const struct stack_service *service, Fly__V1__Container *c)
{
    const size_t count = json_array_size(service->mounts);

    c->tmpfs = (Fly__V1__Tmpfs **)deploy_allocate(count * sizeof(Fly__V1__Tmpfs *));
    c->host_paths = (Fly__V1__HostPath **)deploy_allocate(count * sizeof(Fly__V1__HostPath *));
    for (size_t i = 0; i < count; i++) {
        const json_t *mount = json_array_get(service->mounts, i);
        const char *kind = value_member(mount, "kind");
        if (strcmp(kind, "tmpfs") == 0) {
            add_tmpfs(c, value_member(mount, "target"), value_member(mount, "source"));
        } else if (strcmp(kind, "host") == 0) {
            c->host_paths[c->n_host_paths++] =
                new_host_path(value_member(mount, "source"), value_member(mount, "target"),
                              json_is_true(json_object_get(mount, "read_only")));
        }
    }
}

static void take_devices(const struct stack_service *service, Fly__V1__Container *c)
{
    const json_t *list = json_object_get(service->config, "devices");

    c->devices =
        (Fly__V1__HostPath **)deploy_allocate(json_array_size(list) * sizeof(Fly__V1__HostPath *));
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *device = json_array_get(list, i);
        const char *source = value_member(device, "source");
        const char *target = value_member(device, "target");
        const char *permissions = value_member(device, "permissions");
        c->devices[c->n_devices++] =
            new_host_path(source, target[0] != '\0' ? target : source,
                          permissions[0] != '\0' && strchr(permissions, 'w') == NULL);
    }
}

static void take_ulimits(const struct stack_service *service, Fly__V1__Container *c)
{
    json_t *all = json_object_get(service->config, "ulimits");
    const char *name = NULL;
    json_t *value = NULL;

    c->ulimits =
        (Fly__V1__Ulimit **)deploy_allocate(json_object_size(all) * sizeof(Fly__V1__Ulimit *));
    json_object_foreach(all, name, value)
    {
        Fly__V1__Ulimit *limit = deploy_allocate(sizeof *limit);
        const json_t *soft = json_is_object(value) ? json_object_get(value, "soft") : value;
        const json_t *hard = json_is_object(value) ? json_object_get(value, "hard") : value;
        fly__v1__ulimit__init(limit);
        limit->name = (char *)(uintptr_t)name;
        /* The resolved form omits a limit of 0. */
        if ((soft != NULL && !value_integer(soft, -1, INT64_MAX, &limit->soft)) ||
            (hard != NULL && !value_integer(hard, -1, INT64_MAX, &limit->hard))) {
            stack_refuse(SERVICE_KEY(service, "ulimits", name), "a limit must be a number or -1");
        } else {
            c->ulimits[c->n_ulimits++] = limit;
        }
    }
}

static void take_groups(const struct stack_service *service, Fly__V1__Container *c)
{
    c->groups = value_texts(json_object_get(service->config, "group_add"), &c->n_groups);
}

static void take_cap_add(const struct stack_service *service, Fly__V1__Container *c)
{
    c->cap_add = value_texts(json_object_get(service->config, "cap_add"), &c->n_cap_add);
}

static void take_cap_drop(const struct stack_service *service, Fly__V1__Container *c)
{
    c->cap_drop = value_texts(json_object_get(service->config, "cap_drop"), &c->n_cap_drop);
}

static void take_privileged(const struct stack_service *service, Fly__V1__Container *c)
{
    c->privileged = flag(service, "privileged");
}

static void take_network_mode(const struct stack_service *service, Fly__V1__Container *c)
{
    c->host_network = strcmp(value_member(service->config, "network_mode"), "host") == 0;
}

static void take_sysctls(const struct stack_service *service, Fly__V1__Container *c)
{
    take_network_mode(service, c);
    c->sysctls = value_pairs(json_object_get(service->config, "sysctls"), &c->n_sysctls);
}

static void take_extra_hosts(const struct stack_service *service, Fly__V1__Container *c)
{
    c->extra_hosts =
        value_pairs(json_object_get(service->config, "extra_hosts"), &c->n_extra_hosts);
}

/* An unset variable leaves an empty entry, which means nothing. */
static char **texts_without_empty(const struct stack_service *service, const char *key,
                                  size_t *count)
{
    size_t all = 0;
    char **texts = value_texts(json_object_get(service->config, key), &all);

    *count = 0;
    for (size_t i = 0; i < all; i++) {
        if (texts[i][0] != '\0') {
            texts[(*count)++] = texts[i];
        }
    }
    return texts;
}

static void take_dns(const struct stack_service *service, Fly__V1__Container *c)
{
    c->dns = texts_without_empty(service, "dns", &c->n_dns);
}

static void take_dns_search(const struct stack_service *service, Fly__V1__Container *c)
{
    c->dns_search = texts_without_empty(service, "dns_search", &c->n_dns_search);
}

static void take_dns_options(const struct stack_service *service, Fly__V1__Container *c)
{
    c->dns_options = texts_without_empty(service, "dns_opt", &c->n_dns_options);
}

static void take_hostname(const struct stack_service *service, Fly__V1__Container *c)
{
    c->hostname = value_member(service->config, "hostname");
}

static void take_security(const struct stack_service *service, Fly__V1__Container *c)
{
    const struct stack_key key = SERVICE_KEY(service, "security_opt");
    size_t count = 0;
    char **options = value_texts(stack_get(key), &count);

    for (size_t i = 0; i < count; i++) {
        const size_t size = strcspn(options[i], ":=");
        const char *name = stack_format("%.*s", (int)size, options[i]);
        const char *value = options[i] + size + (options[i][size] != '\0');
        if (strcmp(name, "no-new-privileges") == 0) {
            c->no_new_privileges = strcmp(value, "false") != 0;
        } else if (strcmp(name, "label") == 0 ||
                   (strcmp(name, "apparmor") == 0 && strcmp(value, "unconfined") == 0)) {
            stack_note(key, "%.80s has no effect: services get no AppArmor or SELinux profile",
                       options[i]);
        } else if (strcmp(name, "seccomp") == 0 && strcmp(value, "unconfined") == 0) {
            stack_note(key, "%s has no effect: the default system call filter applies", options[i]);
        } else {
            stack_refuse(key, "%.80s cannot be applied: the host chooses the sandbox's profiles",
                         options[i]);
        }
    }
}

static void take_limits(const struct stack_service *service, Fly__V1__Container *c)
{
    const double pids = value_number(SERVICE_KEY(service, "deploy", "resources", "limits", "pids"),
                                     CONTAINER_PIDS_MAX);
    const struct stack_key own = SERVICE_KEY(service, "pids_limit");
    const double period = value_number(SERVICE_KEY(service, "cpu_period"), 1e6);
    double cores =
        value_number(SERVICE_KEY(service, "deploy", "resources", "limits", "cpus"), CORES_MAX);

    cores = cores > 0 ? cores : value_number(SERVICE_KEY(service, "cpus"), CORES_MAX);
    cores = cores > 0 ? cores
                      : value_number(SERVICE_KEY(service, "cpu_quota"), 1e9) /
                            (period >= 1000 ? period : CPU_PERIOD_US);
    if (cores > 0) {
        const uint32_t millicores = (uint32_t)(cores * MILLICORES + 0.5);
        c->limit_millicores = millicores > MILLICORES_MIN ? millicores : MILLICORES_MIN;
    }
    c->pids_limit = (uint32_t)(pids > 0 ? pids : value_number(own, CONTAINER_PIDS_MAX));
    if (strcmp(value_text(stack_get(own)), "-1") == 0) {
        c->pids_limit = CONTAINER_PIDS_MAX;
    }
    c->shm_bytes = value_bytes(SERVICE_KEY(service, "shm_size"));
}

/* Checks one key's part of the container alone, so that each finding has its own line. */
static void check_part(const struct stack_service *service, const char *key,
                       const Fly__V1__Container *part, const char *what)
{
    struct fly_error error = {0};

    if (container_check(part, &error) != FLY_OK) {
        const char *colon = strstr(error.text, ": "); /* the text begins with a key too */
        stack_refuse(SERVICE_KEY(service, key), "%s", colon != NULL ? colon + 2 : error.text);
    } else if (what != NULL && deploy_spec_needs_permission(part)) {
        stack_need_access(SERVICE_KEY(service, key), "%s", what);
    }
}

static void check_mounts(const struct stack_service *service, const Fly__V1__Container *c)
{
    Fly__V1__Container part = FLY__V1__CONTAINER__INIT;

    part.tmpfs = c->tmpfs;
    part.n_tmpfs = c->n_tmpfs;
    check_part(service, json_object_get(service->config, "tmpfs") != NULL ? "tmpfs" : "volumes",
               &part, NULL);
    part.n_tmpfs = 0;
    part.n_host_paths = 1;
    for (size_t i = 0; i < c->n_host_paths; i++) {
        part.host_paths = &c->host_paths[i];
        check_part(service, "volumes", &part,
                   stack_format("the host's path %s", c->host_paths[i]->source));
    }
}

void translate_container(struct stack_service *service)
{
    static const struct {
        const char *key;
        translate_step *take;
        const char *access; /* what a host may have to allow */
    } steps[] = {
        {"devices", take_devices, "devices of the host"},
        {"cap_add", take_cap_add, "capabilities beyond the defaults"},
        {"privileged", take_privileged, "a privileged container"},
        {"network_mode", take_network_mode, "the host's network"},
        {"cap_drop", take_cap_drop, NULL},
        {"ulimits", take_ulimits, NULL},
        {"group_add", take_groups, NULL},
        {"sysctls", take_sysctls, NULL},
        {"extra_hosts", take_extra_hosts, NULL},
        {"dns", take_dns, NULL},
        {"dns_search", take_dns_search, NULL},
        {"dns_opt", take_dns_options, NULL},
        {"hostname", take_hostname, NULL},
    };
    Fly__V1__Container *c = deploy_allocate(sizeof *c);

    fly__v1__container__init(c);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        Fly__V1__Container part = FLY__V1__CONTAINER__INIT;
        steps[i].take(service, &part);
        check_part(service, steps[i].key, &part, steps[i].access);
        steps[i].take(service, c);
    }
    take_mounts(service, c);
    check_mounts(service, c);
    take_security(service, c);
    take_limits(service, c);
    c->pid1 =
        !flag(service, "init") && strcmp(app_setting_named("pid1")->service_default, "on") == 0;
    c->read_only = flag(service, "read_only");
    c->tty = flag(service, "tty");
    c->stdin_open = flag(service, "stdin_open");
    stack_workload(service)->container = c;
}
