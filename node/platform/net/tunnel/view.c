#include "node/platform/net/tunnel/view.h"

#include <string.h>

#include "node/platform/apps/core/record.h"
#include "node/platform/net/tunnel/scope.h"
#include "proto/model/ports/process_key.h"
#include "proto/model/service.h"

const Fly__V1__AppRelease *tunnel_release(const Fly__V1__App *app, int i)
{
    if (app == NULL) {
        return NULL;
    }
    return i == 1 ? app_running_release(app) : app->rollout != NULL ? app->rollout->release : NULL;
}

const Fly__V1__AppProcess *tunnel_process(const Fly__V1__App *app, uint32_t key, bool *is_main)
{
    const Fly__V1__AppProcess *command =
        app != NULL && app->rollout != NULL ? app->rollout->command : NULL;

    *is_main = false;
    for (int i = 0; i < 2; i++) {
        const Fly__V1__AppRelease *release = tunnel_release(app, i);
        for (size_t k = 0; release != NULL && k < release->n_processes; k++) {
            const Fly__V1__AppProcess *p = release->processes[k];
            if (process_key_of(p->release, p->digest) == key) {
                *is_main = k == 0;
                return p;
            }
        }
    }
    return command != NULL && process_key_of(command->release, command->digest) == key ? command
                                                                                       : NULL;
}

const Fly__V1__AppProcess *tunnel_process_named(const Fly__V1__App *app, const char *name)
{
    const Fly__V1__AppProcess *found = NULL;

    for (int i = 0; i < 2 && found == NULL; i++) {
        const Fly__V1__AppRelease *release = tunnel_release(app, i);
        found = release == NULL || release->n_processes == 0 ? NULL
                : name[0] == '\0'                            ? release->processes[0]
                                                             : app_process_named(release, name);
    }
    return found;
}

bool tunnel_links_to(const Fly__V1__App *app, const char *name)
{
    for (int i = 0; i < 2; i++) {
        const Fly__V1__AppRelease *release = tunnel_release(app, i);
        for (size_t k = 0; release != NULL && k < release->n_processes; k++) {
            const Fly__V1__AppProcess *p = release->processes[k];
            if (app_names_include(p->links, p->n_links, name)) {
                return true;
            }
        }
    }
    return false;
}

int tunnel_rank(const struct tunnel_view *view, const struct named_vm *vm)
{
    if (vm->state != VM_STARTED && vm->state != VM_CREATING) {
        return 0;
    }
    return 1 + (vm->healthy ? 1 : 0) + (view->reachable(view->user, vm->id) ? 2 : 0);
}

enum tunnel_access tunnel_access(const char *own_app, const Fly__V1__AppProcess *asker,
                                 const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const Fly__V1__Service *service = asker != NULL ? asker->service : NULL;
    const bool own = strcmp(own_app, app->name) == 0;

    if (service != NULL && p->service != NULL && service_is_named(service, p->service, NULL)) {
        return TUNNEL_ALL_PORTS;
    }
    if (!own && !tunnel_links_to(app, own_app) &&
        (asker == NULL || !app_names_include(asker->links, asker->n_links, app->name))) {
        return TUNNEL_NO_PORT;
    }
    if (p->service == NULL || (own && asker != NULL && service == NULL)) {
        return TUNNEL_ALL_PORTS;
    }
    return asker != NULL && (service == NULL || !service->internal) && scope_publishes(p, 0, false)
               ? TUNNEL_PUBLISHED_PORTS
               : TUNNEL_NO_PORT;
}
