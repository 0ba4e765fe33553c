/* allot - chooses a VM's host port and its range of user ids. */
#include <arpa/inet.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/probe.h"
#include "proto/base/check.h"
#include "proto/model/service.h"

enum {
    IDS_EACH = 65536, /* as VM_IDS of node/platform/runtime/keeper/base/vm.h */
    IDS_COUNT = 32768,
};

static bool port_is_free(uint16_t port)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(port)};
    const int yes = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_free = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
                   bind(fd, (const struct sockaddr *)&at, sizeof at) == 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    return is_free;
}

static bool share_ids(const struct local *a, const struct local *b)
{
    return a->file.ids_shared_by[0] != '\0' &&
           strcmp(a->file.ids_shared_by, b->file.ids_shared_by) == 0;
}

static bool others_have(const struct local *l, uint32_t ids, uint16_t port)
{
    for (struct fly_list *at = l->agent->locals.next; at != &l->agent->locals; at = at->next) {
        const struct local *other = FLY_CONTAINER(at, struct local, link);
        if (other != l && ((ids != 0 && other->file.ids == ids && !share_ids(l, other)) ||
                           (port != 0 && other->file.host_port == port))) {
            return true;
        }
    }
    return false;
}

/* Its last one, if it had one. VMs that follow each other get ports that do, so that the port of a
 * destroyed VM rests a while. Another node on this host begins at another place: what is free now
 * may be taken before the keeper listens there. */
enum fly_status allot_port(struct local *l, struct fly_error *error)
{
    const struct agent_config *config = &l->agent->config;
    uint32_t count = (uint32_t)config->port_max - config->port_min + 1;
    uint32_t place = (vmid_tag(l->id) % count + (uint32_t)(vmid_number(l->id) % count)) % count;

    if (l->file.host_port != 0 && port_is_free(l->file.host_port)) {
        return FLY_OK;
    }
    for (uint32_t i = 0; i < count; i++) {
        uint16_t port = (uint16_t)(config->port_min + (place + i) % count);
        if (!others_have(l, 0, port) && port_is_free(port)) {
            l->file.host_port = port;
            return FLY_OK;
        }
    }
    return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "no port from %u to %u is free on the host",
                         config->port_min, config->port_max);
}

/* The kernel shows a Unix socket's peer by its host ID, so services that can meet at a socket in a
 * volume or a host path need the same range. So do those that share a network namespace. */
static void join_app(struct local *l, const Fly__V1__Workload *w)
{
    const bool mounts =
        w->n_volumes > 0 || (w->container != NULL && w->container->n_host_paths > 0);

    if (w->service == NULL || !(mounts || service_has_shared_network(w->service))) {
        return;
    }
    const char *app = w->release != NULL ? w->release->app : w->service->app;
    if (app[0] == '\0' || w->owner[0] == '\0') {
        return;
    }
    (void)snprintf(l->file.ids_shared_by, sizeof l->file.ids_shared_by, "%s/%s", w->owner, app);
    for (struct fly_list *at = l->agent->locals.next; at != &l->agent->locals; at = at->next) {
        const struct local *other = FLY_CONTAINER(at, struct local, link);
        if (other != l && share_ids(l, other)) {
            l->file.ids = other->file.ids;
            return;
        }
    }
}

/* A VM keeps its first range, because the files on its disk belong to those IDs. Another node on
 * this host begins at another place. */
void allot_ids(struct local *l, const Fly__V1__Workload *workload)
{
    uint32_t place = (uint32_t)((vmid_tag(l->id) + vmid_number(l->id)) % IDS_COUNT);

    if (l->file.ids == 0) {
        join_app(l, workload);
    }
    for (; l->file.ids == 0 || others_have(l, l->file.ids, 0); place = (place + 1) % IDS_COUNT) {
        l->file.ids = CONTAINER_IDS_MIN + place * IDS_EACH;
    }
}
