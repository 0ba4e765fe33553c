#include "client/command/apps/set_service.h"

#include <string.h>

#include "client/cli/confirm.h"
#include "proto/base/check.h"

/* A release does not record the ports of a private service. */
static bool is_database_port(const char *image, uint32_t port)
{
    static const struct {
        const char *name;
        uint32_t port;
    } databases[] = {{"postgres", 5432}, {"postgis", 5432}, {"timescaledb", 5432},
                     {"pgvector", 5432}, {"mysql", 3306},   {"mariadb", 3306},
                     {"redis", 6379},    {"valkey", 6379},  {"mongo", 27017}};
    const char *slash = strrchr(image, '/');
    const char *name = slash != NULL ? slash + 1 : image;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(databases); i++) {
        const size_t size = strlen(databases[i].name);
        if (databases[i].port == port && strcspn(name, ":@") == size &&
            strncmp(name, databases[i].name, size) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_port(const Fly__V1__Workload *w, uint32_t port)
{
    bool has = w->port == port || (w->image != NULL && is_database_port(w->image->name, port));

    for (size_t i = 0; i < w->n_publish; i++) {
        has = has || w->publish[i]->target == port;
    }
    for (size_t i = 0; w->service != NULL && i < w->service->n_link_ports; i++) {
        has = has || w->service->link_ports[i] == port;
    }
    return has;
}

const struct deploy_process *set_service_with_port(const struct deploy_process *services,
                                                   size_t count, uint32_t port)
{
    for (size_t i = 0; i < count; i++) {
        if (has_port(&services[i].program->workload, port)) {
            return &services[i];
        }
    }
    return NULL;
}

bool set_service_confirm_main(const struct deploy_target *t, const struct published *ports)
{
    const struct deploy_process *first = &t->processes[0];
    uint32_t unknown = 0;

    if (!app_service_is_project(t->live) || t->process_count < 2) {
        return true;
    }
    for (size_t i = 0; i < ports->count; i++) {
        const uint32_t port = ports->ports[i].target;
        const struct deploy_process *p =
            set_service_with_port(t->processes, t->process_count, port);
        if (p != NULL && p != first) {
            command_usage("port %u belongs to the service %s, but the default is %s: name the "
                          "service, as in %s/%s",
                          port, p->name, first->name, t->name, p->name);
        }
        unknown = p == NULL ? port : unknown;
    }
    if (unknown == 0) {
        return true;
    }
    command_say(t->command,
                "warning: this restarts the service %s, which does not declare port %u; for "
                "another service, give %s/SERVICE",
                first->name, unknown, t->name);
    return command_confirm(t->command, "Publish port %u of %s?", unknown, first->name);
}
