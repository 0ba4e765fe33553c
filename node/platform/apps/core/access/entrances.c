#include "node/platform/apps/core/access/entrances.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/ports.h"
#include "proto/model/compat/sentences.h"

static bool visit_process(const Fly__V1__AppProcess *p, entrance_visitor *visit, void *user)
{
    bool more = (!p->open || visit(user, ENTRANCE_KIND(OPEN), "")) &&
                (!p->host_network || visit(user, ENTRANCE_KIND(HOST_NETWORK), ""));
    char name[APP_PORT_NAME_SIZE];

    for (size_t i = 0; more && i < p->n_publish; i++) {
        const Fly__V1__PublishedPort *port = p->publish[i];
        (void)snprintf(name, sizeof name, "%u/%s", port->port, published_protocol(port->udp));
        more =
            visit(user, port->loopback ? ENTRANCE_KIND(LOOPBACK_PORT) : ENTRANCE_KIND(PORT), name);
    }
    for (size_t i = 0; more && i < p->n_links; i++) {
        more = visit(user, ENTRANCE_KIND(LINK), p->links[i]);
    }
    for (size_t i = 0; more && p->service != NULL && i < p->service->n_networks; i++) {
        more = visit(user, ENTRANCE_KIND(NETWORK), p->service->networks[i]->name);
    }
    return more;
}

bool entrances_visit(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *command,
                     entrance_visitor *visit, void *user)
{
    bool more = !app_release_is_public(release) || visit(user, ENTRANCE_KIND(ADDRESS), "");

    for (size_t i = 0; more && release != NULL && i < release->n_processes; i++) {
        more = visit_process(release->processes[i], visit, user);
    }
    return more && (command == NULL || visit_process(command, visit, user));
}

struct wanted {
    Fly__V1__AppEntranceKind kind;
    const char *name;
};

static bool differs(void *user, Fly__V1__AppEntranceKind kind, const char *name)
{
    const struct wanted *wanted = user;

    return kind != wanted->kind || strcmp(name, wanted->name) != 0;
}

bool entrances_include(const Fly__V1__AppRelease *release, Fly__V1__AppEntranceKind kind,
                       const char *name)
{
    struct wanted wanted = {kind, name};

    return !entrances_visit(release, NULL, differs, &wanted);
}

const Fly__V1__AppEntrance *entrances_find(const Fly__V1__AppEntrances *recorded,
                                           Fly__V1__AppEntranceKind kind, const char *name)
{
    for (size_t i = 0; recorded != NULL && i < recorded->n_list; i++) {
        if (recorded->list[i]->kind == kind && strcmp(recorded->list[i]->name, name) == 0) {
            return recorded->list[i];
        }
    }
    return NULL;
}

bool entrances_link_admits(const Fly__V1__App *app, const char *name, const char *user)
{
    if (app->entrances == NULL || strcmp(user, app->owner) == 0) {
        return true;
    }
    const Fly__V1__AppEntrance *link = entrances_find(app->entrances, ENTRANCE_KIND(LINK), name);
    return link != NULL && strcmp(link->owner, user) == 0;
}

bool entrances_vm_link_admits(const Fly__V1__App *target, const char *link_owner,
                              int64_t vm_created_ms)
{
    if (link_owner[0] != '\0') {
        return strcmp(link_owner, target->owner) == 0;
    }
    return target->entrances == NULL || target->entrances->named_ms <= vm_created_ms;
}

enum deploy_origin entrances_origin(const Fly__V1__AppRollout *rollout, const Fly__V1__App *restore)
{

    if (restore != NULL) {
        return ORIGIN_BACKUP;
    }
    const Fly__V1__AppPurpose purpose = compat_rollout_purpose(rollout);
    if (purpose == APP_PURPOSE(ROLLBACK)) {
        return ORIGIN_ROLLBACK;
    }
    return purpose == APP_PURPOSE(TRASH_RESTORE) ? ORIGIN_TRASH : ORIGIN_NEW;
}
