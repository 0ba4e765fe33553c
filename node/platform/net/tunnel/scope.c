#include "node/platform/net/tunnel/scope.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/ports.h"
#include "node/platform/apps/core/record.h"
#include "proto/model/service.h"

bool scope_means(const Fly__V1__Service *asker, const char *name, const Fly__V1__AppProcess *p)
{
    const char *linked = service_link(asker, name);
    char longer[SERVICE_NAME_MAX + 1];

    if (p->service == NULL) {
        return false;
    }
    if (linked != NULL) {
        return strcmp(p->service->app, asker->app) == 0 && strcmp(p->name, linked) == 0 &&
               service_is_named(asker, p->service, NULL);
    }
    /* Keepers take this suffix off, but an alias may have it. */
    const int size = snprintf(longer, sizeof longer, "%s.internal", name);
    return service_is_named(asker, p->service, name) ||
           ((size_t)size < sizeof longer && service_is_named(asker, p->service, longer));
}

const Fly__V1__AppProcess *scope_find(const Fly__V1__App *app, const Fly__V1__Service *asker,
                                      const char *name)
{
    const Fly__V1__AppRelease *releases[] = {app != NULL ? app_target(app) : NULL,
                                             app != NULL ? app_running_release(app) : NULL};

    for (size_t i = 0; i < 2; i++) {
        for (size_t k = 0; releases[i] != NULL && k < releases[i]->n_processes; k++) {
            const Fly__V1__AppProcess *p = releases[i]->processes[k];
            if (scope_means(asker, name, p)) {
                return app_has_release(app) ? app_process_of(app, p->release, p->digest) : p;
            }
        }
    }
    return NULL;
}

bool scope_publishes(const Fly__V1__AppProcess *p, uint32_t port, bool udp)
{
    for (size_t i = 0; i < p->n_publish; i++) {
        const Fly__V1__PublishedPort *one = p->publish[i];
        if (!one->loopback && (port == 0 || (one->target == port && (one->udp != 0) == udp))) {
            return true;
        }
    }
    for (size_t i = 0; p->service != NULL && i < p->service->n_link_ports; i++) {
        if (port == 0 || (p->service->link_ports[i] == port && !udp)) {
            return true;
        }
    }
    return p->web && !p->unpublished && (port == 0 || (port == p->port && !udp));
}

bool scope_edges_serve(const Fly__V1__App *app, uint32_t key, uint32_t port, bool udp)
{
    const Fly__V1__AppProcess *p = app_process_by_key(app, key);
    struct app_claim claims[APP_CLAIMS_MAX];
    const size_t count = p != NULL && port != 0 ? app_claims(app, claims) : 0;

    for (size_t i = 0; i < count; i++) {
        if (claims[i].udp == udp && app_claim_target(p, claims[i]) == port) {
            return true;
        }
    }
    return false;
}
