#include "client/deploy/rollout/first_limits.h"

#include <string.h>

#include "client/lib/advice.h"
#include "proto/model/ports/published.h"

enum { PORTS_MAX = 256 };

static const Fly__V1__AppAccessLimits *earlier_limits(const struct deploy_target *t)
{
    static const Fly__V1__AppAccessLimits none = FLY__V1__APP_ACCESS_LIMITS__INIT;
    const Fly__V1__App *app = t->view.app;

    return app != NULL && app->current == NULL && app->first_limits != NULL ? app->first_limits
                                                                            : &none;
}

static bool has_service(const Fly__V1__AppAccessLimits *limits, const char *name)
{
    for (size_t i = 0; i < limits->n_closed_services; i++) {
        if (strcmp(limits->closed_services[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_port(const Fly__V1__AppAccessLimits *limits, const Fly__V1__PublishedPort *port)
{
    for (size_t i = 0; i < limits->n_loopback_ports; i++) {
        const Fly__V1__PublishedPort *known = limits->loopback_ports[i];
        if (known->port == port->port && known->udp == port->udp) {
            return true;
        }
    }
    return false;
}

static void add_service(Fly__V1__AppAccessLimits *limits, const char *name)
{
    if (limits->n_closed_services < DEPLOY_PROCESSES_MAX && !has_service(limits, name)) {
        limits->closed_services[limits->n_closed_services++] = (char *)(uintptr_t)name;
    }
}

static void add_ports(Fly__V1__AppAccessLimits *limits, Fly__V1__PublishedPort *const *ports,
                      size_t count)
{
    for (size_t i = 0; i < count && limits->n_loopback_ports < PORTS_MAX; i++) {
        if (ports[i]->loopback && !has_port(limits, ports[i])) {
            limits->loopback_ports[limits->n_loopback_ports++] = ports[i];
        }
    }
}

/* Whether clients on other computers can connect to the service. */
static bool is_exposed(const Fly__V1__Workload *w)
{
    bool exposed = w->port != 0 && !w->unpublished;

    for (size_t i = 0; i < w->n_publish; i++) {
        exposed = exposed || !w->publish[i]->loopback;
    }
    return exposed || (w->container != NULL && w->container->host_network);
}

Fly__V1__AppAccessLimits *first_limits_collect(const struct deploy_target *t)
{
    static Fly__V1__AppAccessLimits limits;
    static char *services[DEPLOY_PROCESSES_MAX];
    static Fly__V1__PublishedPort *ports[PORTS_MAX];
    const Fly__V1__AppAccessLimits *earlier = earlier_limits(t);

    fly__v1__app_access_limits__init(&limits);
    limits.closed_services = services;
    limits.loopback_ports = ports;
    limits.is_private = earlier->is_private || t->asks_private;
    limits.is_not_public =
        earlier->is_not_public || t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF;
    for (size_t i = 0; i < t->process_count && t->processes[i].program != NULL; i++) {
        const Fly__V1__Workload *w = &t->processes[i].program->workload;
        limits.is_private = limits.is_private || (i == 0 && w->service == NULL && w->unpublished);
        if (w->service != NULL && !is_exposed(w)) {
            add_service(&limits, t->processes[i].name);
        }
        add_ports(&limits, w->publish, w->n_publish);
    }
    for (size_t i = 0; i < earlier->n_closed_services; i++) {
        add_service(&limits, earlier->closed_services[i]);
    }
    add_ports(&limits, earlier->loopback_ports, earlier->n_loopback_ports);
    return t->live == NULL && protobuf_c_message_get_packed_size(&limits.base) > 0 ? &limits : NULL;
}

bool first_limits_are_new(const struct deploy_target *t)
{
    const Fly__V1__AppAccessLimits *earlier = earlier_limits(t);
    const Fly__V1__AppAccessLimits *all = first_limits_collect(t);

    return all != NULL && (all->is_private != earlier->is_private ||
                           all->is_not_public != earlier->is_not_public ||
                           all->n_loopback_ports > earlier->n_loopback_ports);
}

bool first_limits_are_private(const struct deploy_target *t)
{
    return earlier_limits(t)->is_private;
}

static json_t *find_opened_port(const struct deploy_target *t, const struct deploy_process *p)
{
    const Fly__V1__AppAccessLimits *earlier = earlier_limits(t);
    const Fly__V1__Workload *w = &p->program->workload;

    if (has_service(earlier, p->name) && is_exposed(w)) {
        return json_sprintf("the failed deploy kept the service %s private or on 127.0.0.1, but "
                            "this deploy opens it to other computers",
                            p->name);
    }
    for (size_t i = 0; i < w->n_publish; i++) {
        if (!w->publish[i]->loopback && has_port(earlier, w->publish[i])) {
            return json_sprintf("the failed deploy limited port %u/%s to 127.0.0.1, but this "
                                "deploy opens it to everyone",
                                w->publish[i]->port, published_protocol(w->publish[i]->udp));
        }
    }
    return NULL;
}

/* A sentence about the first limit that the wanted release lacks; NULL: it has all. */
static json_t *find_lost_limit(const struct deploy_target *t)
{
    const Fly__V1__AppAccessLimits *earlier = earlier_limits(t);
    const Fly__V1__Workload *first = &t->processes[0].program->workload;
    json_t *lost = NULL;

    if (earlier->is_private && !first->unpublished) {
        return json_sprintf("the failed deploy of %s was private, but this deploy is not", t->name);
    }
    if (earlier->is_not_public && deploy_target_is_public(t)) {
        return json_sprintf("the failed deploy of %s was not public, but this deploy is", t->name);
    }
    for (size_t i = 0; lost == NULL && i < t->process_count && t->processes[i].program != NULL;
         i++) {
        lost = find_opened_port(t, &t->processes[i]);
    }
    return lost;
}

void first_limits_check(const struct deploy_target *t, bool only_plan)
{
    json_t *lost = find_lost_limit(t);
    char text[RPC_TEXT_SIZE + ADVICE_TEXT_SIZE];

    if (lost == NULL) {
        return;
    }
    (void)snprintf(text, sizeof text, "%s: keep that limit, or confirm the change with %s",
                   json_string_value(lost), ADVISE_SETTING("unset", "private"));
    json_decref(lost);
    if (!only_plan) {
        command_usage("%s", text);
    }
    command_say(t->command, "%s", text);
}
