#include "client/lib/app_output/shape_audience.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/json_member.h"
#include "proto/model/ports/published.h"

void shape_audience_add(json_t *list, struct entrance entrance, const char *address,
                        const char *process)
{
    static const char *const kinds[] = {[ENTRANCE_NAME] = "name",
                                        [ENTRANCE_DOMAIN] = "domain",
                                        [ENTRANCE_STABLE_PORT] = "stable_port",
                                        [ENTRANCE_HOST_PORT] = "host_port",
                                        [ENTRANCE_PUBLISHED_PORT] = "published_port",
                                        [ENTRANCE_HOST_NETWORK] = "host_network",
                                        [ENTRANCE_LINK] = "link",
                                        [ENTRANCE_NETWORK] = "network",
                                        [ENTRANCE_OPEN] = "open"};

    (void)json_array_append_new(
        list, json_pack("{s:s,s:o,s:o,s:s,s:n}", "kind", kinds[entrance.kind], "address",
                        address != NULL ? shape_text(address) : json_null(), "process",
                        process != NULL && process[0] != '\0' ? shape_text(process) : json_null(),
                        "audience", audience_name(audience_of(entrance)), "added_by"));
}

static bool member_is(const json_t *entry, const char *key, const char *value)
{
    return strcmp(fly_json_text(entry, key), value) == 0;
}

static json_t *unless_owner(const char *user, const char *owner)
{
    return user[0] != '\0' && strcmp(user, owner) != 0 ? shape_text(user) : json_null();
}

void shape_audience_add_neighbor(json_t *list, const Fly__V1__AppNeighbor *n, const char *owner)
{
    const bool is_link = n->network[0] == '\0';
    const struct entrance entrance = {.kind = is_link ? ENTRANCE_LINK : ENTRANCE_NETWORK,
                                      .inbound = n->inbound};
    const char *inward = n->outbound ? "both" : "in";
    const char *outward = n->outbound ? "out" : "none";

    shape_audience_add(list, entrance, n->name, NULL);
    (void)json_object_update_new(
        json_array_get(list, json_array_size(list) - 1),
        json_pack("{s:o,s:o,s:s,s:b,s:b,s:o}", "added_by", unless_owner(n->by, owner), "owner",
                  unless_owner(n->owner, owner), "direction", n->inbound ? inward : outward,
                  "own_link", n->is_target, "from_vm", n->is_vm, "network",
                  is_link ? json_null() : shape_text(n->network)));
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
                             .is_public = status->app->public_ports,
                             .guarded = status->address != NULL && status->address->guarded};
}

struct entrance shape_audience_host(const Fly__V1__AppReplica *replica)
{
    return (struct entrance){
        .kind = ENTRANCE_HOST_PORT, .lan_only = replica->lan_only, .guarded = replica->guarded};
}

bool shape_audience_has_host_port(const Fly__V1__AppReplica *replica)
{
    return replica->vm != NULL && replica->vm->port != 0 &&
           replica->vm->state != FLY__V1__VM_STATE__VM_STATE_STOPPED &&
           replica->vm->state != FLY__V1__VM_STATE__VM_STATE_FAILED;
}

static bool is_name_of(const Fly__V1__AppAddress *address, const char *text)
{
    for (size_t i = 0; address != NULL && i < address->n_names; i++) {
        if (strcmp(address->names[i], text) == 0) {
            return true;
        }
    }
    return false;
}

static void add_routes(json_t *list, const Fly__V1__AppAddress *address)
{
    char text[512];

    for (size_t i = 0; address != NULL && i < address->n_routes; i++) {
        const Fly__V1__AppRoute *route = address->routes[i];
        (void)snprintf(text, sizeof text, "%s%s", route->domain,
                       strcmp(route->path, "/") != 0 ? route->path : "");
        /* `routes` repeats a name that has a password */
        if (!is_name_of(address, text) || route->user[0] == '\0') {
            shape_audience_add(list, (struct entrance){.kind = ENTRANCE_DOMAIN}, text,
                               route->service);
        }
    }
    for (size_t i = 0; address != NULL && i < address->n_domains; i++) {
        if (address->domains[i]->name[0] == '\0') { /* the caller may not see the app's routes */
            shape_audience_add(list, (struct entrance){.kind = ENTRANCE_DOMAIN}, NULL, NULL);
        }
    }
}

#define RECORDED(name) FLY__V1__APP_ENTRANCE_KIND__APP_ENTRANCE_##name

/* NULL: there is none. */
static const Fly__V1__AppEntrance *find_recorded(const Fly__V1__AppStatus *status,
                                                 Fly__V1__AppEntranceKind kind, const char *name)
{
    const Fly__V1__AppEntrances *own = status->app->entrances;
    Fly__V1__AppEntrance *const *list = NULL;
    size_t count = 0;

    if (kind == RECORDED(DOMAIN) && status->address != NULL) {
        list = status->address->domains;
        count = status->address->n_domains;
    } else if (own != NULL) {
        list = own->list;
        count = own->n_list;
    }
    for (size_t i = 0; i < count; i++) {
        if (list[i]->kind == kind && strcmp(list[i]->name, name) == 0) {
            return list[i];
        }
    }
    return NULL;
}

static const Fly__V1__AppEntrance *find_origin(const Fly__V1__AppStatus *status,
                                               const json_t *entry)
{
    const char *address = fly_json_text(entry, "address");

    if (member_is(entry, "kind", "published_port")) {
        const bool loopback = member_is(entry, "audience", "machine");
        return find_recorded(status, loopback ? RECORDED(LOOPBACK_PORT) : RECORDED(PORT), address);
    }
    if (member_is(entry, "kind", "open")) {
        return find_recorded(status, RECORDED(OPEN), "");
    }
    if (member_is(entry, "kind", "host_network")) {
        return find_recorded(status, RECORDED(HOST_NETWORK), "");
    }
    const Fly__V1__AppEntrance *domain = find_recorded(status, RECORDED(DOMAIN), address);
    const Fly__V1__AppEntrance *exemption = find_recorded(status, RECORDED(PUBLIC), "");
    if (domain != NULL) {
        return domain;
    }
    if (member_is(entry, "kind", "domain")) {
        return is_name_of(status->address, address) ? find_recorded(status, RECORDED(ADDRESS), "")
                                                    : NULL;
    }
    return exemption != NULL && !member_is(entry, "kind", "name") &&
                   strcmp(exemption->by, status->app->owner) != 0
               ? exemption
               : find_recorded(status, RECORDED(ADDRESS), "");
}

static void add_authors(json_t *list, const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *entry = json_array_get(list, i);
        const Fly__V1__AppEntrance *origin = find_origin(status, entry);
        if (origin != NULL) {
            (void)json_object_set_new(entry, "added_by",
                                      unless_owner(origin->by, status->app->owner));
        }
    }
}

/* A backup's record reports no neighbors, so only the app's own links are known. */
static void add_neighbors(json_t *list, const Fly__V1__AppStatus *status,
                          const Fly__V1__AppProcess *first)
{
    const size_t count = status->address != NULL ? status->address->n_neighbors : 0;
    char *owner = status->app->owner;

    for (size_t i = 0; i < count; i++) {
        shape_audience_add_neighbor(list, status->address->neighbors[i], owner);
    }
    for (size_t i = 0; count == 0 && first != NULL && i < first->n_links; i++) {
        const Fly__V1__AppEntrance *link = find_recorded(status, RECORDED(LINK), first->links[i]);
        Fly__V1__AppNeighbor target = FLY__V1__APP_NEIGHBOR__INIT;
        target.name = first->links[i];
        target.owner = link != NULL ? link->owner : owner;
        target.is_target = target.outbound = true;
        target.inbound = strcmp(target.owner, owner) == 0;
        if (strcmp(target.name, status->app->name) != 0 &&
            (i == 0 || strcmp(target.name, first->links[i - 1]) != 0)) {
            shape_audience_add_neighbor(list, &target, owner);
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
        if (p->open) {
            shape_audience_add(list, (struct entrance){.kind = ENTRANCE_OPEN}, NULL, p->name);
        }
    }
    add_authors(list, status);
    add_neighbors(list, status, count > 0 ? release->processes[0] : NULL);
    return list;
}

bool shape_audiences_include(const json_t *list, enum audience audience)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (member_is(json_array_get(list, i), "audience", audience_name(audience))) {
            return true;
        }
    }
    return false;
}

static const char *direction_text(const json_t *entry)
{
    return member_is(entry, "direction", "both")  ? "each reaches the other"
           : member_is(entry, "direction", "in")  ? "it reaches this app"
           : member_is(entry, "direction", "out") ? "this app reaches it"
                                                  : "it leads nowhere now";
}

static void describe_neighbor(const json_t *entry, char out[static SHAPE_AUDIENCE_TEXT_SIZE])
{
    const char *owner = fly_json_text(entry, "owner");
    const char *noun = json_is_true(json_object_get(entry, "from_vm")) ? "VM " : "";
    const char *relation = member_is(entry, "kind", "network")                ? "with"
                           : json_is_true(json_object_get(entry, "own_link")) ? "to"
                                                                              : "from";

    (void)snprintf(out, SHAPE_AUDIENCE_TEXT_SIZE, "%.16s%s%.128s %s %.63s%s%s%.63s: %s",
                   fly_json_text(entry, "kind"),
                   fly_json_text(entry, "network")[0] != '\0' ? " " : "",
                   fly_json_text(entry, "network"), relation, owner, owner[0] != '\0' ? "'s " : "",
                   noun, fly_json_text(entry, "address"), direction_text(entry));
}

static void describe_port(const json_t *entry, char out[static SHAPE_AUDIENCE_TEXT_SIZE])
{
    const char *address = fly_json_text(entry, "address");
    const char *process = fly_json_text(entry, "process");
    char kind[32];

    (void)snprintf(kind, sizeof kind, "%.31s", fly_json_text(entry, "kind"));
    for (char *at = strchr(kind, '_'); at != NULL; at = strchr(at, '_')) {
        *at = ' ';
    }
    if (member_is(entry, "kind", "open")) {
        (void)snprintf(out, SHAPE_AUDIENCE_TEXT_SIZE,
                       "--open: other users may link to every port of %.63s", process);
        return;
    }
    (void)snprintf(out, SHAPE_AUDIENCE_TEXT_SIZE, "%s%s%.400s%s%.63s", kind,
                   address[0] != '\0' ? " " : "", address, process[0] != '\0' ? " of " : "",
                   process);
}

const char *shape_audience_text(const json_t *entry, char out[static SHAPE_AUDIENCE_TEXT_SIZE])
{
    const char *by = fly_json_text(entry, "added_by");

    if (json_object_get(entry, "direction") != NULL) {
        describe_neighbor(entry, out);
    } else {
        describe_port(entry, out);
    }
    if (by[0] != '\0') {
        const size_t size = strlen(out);
        (void)snprintf(out + size, SHAPE_AUDIENCE_TEXT_SIZE - size, ", added by %.63s", by);
    }
    return out;
}
