#include "client/lib/output/shape_audience.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/model/ports/published.h"

void shape_audience_add(json_t *list, struct entrance entrance, const char *address,
                        const char *process)
{
    static const char *const kinds[] = {[ENTRANCE_NAME] = "name",
                                        [ENTRANCE_DOMAIN] = "domain",
                                        [ENTRANCE_STABLE_PORT] = "stable_port",
                                        [ENTRANCE_HOST_PORT] = "host_port",
                                        [ENTRANCE_PUBLISHED_PORT] = "published_port",
                                        [ENTRANCE_HOST_NETWORK] = "host_network"};

    (void)json_array_append_new(
        list, json_pack("{s:s,s:o,s:o,s:s}", "kind", kinds[entrance.kind], "address",
                        address != NULL ? shape_text(address) : json_null(), "process",
                        process != NULL && process[0] != '\0' ? shape_text(process) : json_null(),
                        "audience", audience_name(audience_of(entrance))));
}

void shape_audience_add_names(json_t *list, const Fly__V1__AppAddress *address)
{
    for (size_t i = 0; address != NULL && i < address->n_names; i++) {
        const char *name = address->names[i];
        shape_audience_add(list, (struct entrance){.kind = entrance_kind_of_host(name)}, name,
                           NULL);
    }
}

void shape_audience_add_published(json_t *list, Fly__V1__PublishedPort *const *ports, size_t count,
                                  const char *process)
{
    char text[PUBLISHED_TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        const struct entrance port = {.kind = ENTRANCE_PUBLISHED_PORT,
                                      .loopback = ports[i]->loopback};
        (void)snprintf(text, sizeof text, "%u/%s", ports[i]->port,
                       published_protocol(ports[i]->udp));
        shape_audience_add(list, port, text, process);
    }
}

struct entrance shape_audience_stable(const Fly__V1__AppStatus *status)
{
    return (struct entrance){.kind = ENTRANCE_STABLE_PORT,
                             .lan_only = status->address != NULL && status->address->lan_only,
                             .is_public = status->app->public_ports};
}

struct entrance shape_audience_host(const Fly__V1__AppReplica *replica)
{
    return (struct entrance){.kind = ENTRANCE_HOST_PORT, .lan_only = replica->lan_only};
}

bool shape_audience_has_host_port(const Fly__V1__AppReplica *replica)
{
    return replica->vm != NULL && replica->vm->port != 0 &&
           replica->vm->state != FLY__V1__VM_STATE__VM_STATE_STOPPED &&
           replica->vm->state != FLY__V1__VM_STATE__VM_STATE_FAILED;
}

static void add_routes(json_t *list, const Fly__V1__AppAddress *address)
{
    char text[512];

    for (size_t i = 0; address != NULL && i < address->n_routes; i++) {
        const Fly__V1__AppRoute *route = address->routes[i];
        (void)snprintf(text, sizeof text, "%s%s", route->domain,
                       strcmp(route->path, "/") != 0 ? route->path : "");
        bool is_name = false; /* `routes` repeats a name that has a password */
        for (size_t k = 0; k < address->n_names; k++) {
            is_name = is_name || strcmp(address->names[k], text) == 0;
        }
        if (!is_name || route->user[0] == '\0') {
            shape_audience_add(list, (struct entrance){.kind = ENTRANCE_DOMAIN}, text,
                               route->service);
        }
    }
}

json_t *shape_audiences(const Fly__V1__AppStatus *status, const Fly__V1__AppRelease *release)
{
    const size_t count = release != NULL ? release->n_processes : 0;
    const bool has_address =
        count > 0 && release->processes[0]->web && !release->processes[0]->unpublished;
    json_t *list = json_array();
    char text[96];

    shape_audience_add_names(list, has_address ? status->address : NULL);
    add_routes(list, status->address);
    if (has_address && status->app->port != 0) {
        (void)snprintf(text, sizeof text, "%u/tcp", status->app->port);
        shape_audience_add(list, shape_audience_stable(status), text, NULL);
    }
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__AppReplica *replica = status->replicas[i];
        if (shape_audience_has_host_port(replica)) {
            (void)snprintf(text, sizeof text, "%.64s:%u", replica->vm->address, replica->vm->port);
            shape_audience_add(list, shape_audience_host(replica), text, replica->process);
        }
    }
    for (size_t i = 0; i < count; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        shape_audience_add_published(list, p->publish, p->n_publish, p->name);
        if (p->host_network) {
            shape_audience_add(list, (struct entrance){.kind = ENTRANCE_HOST_NETWORK}, NULL,
                               p->name);
        }
    }
    return list;
}
