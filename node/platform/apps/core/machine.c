#include "node/platform/apps/core/machine.h"

#include <string.h>

bool machine_has_name(const struct app_host *host, const char *name)
{
    return strcmp(host->name, name) == 0 ||
           (host->up != NULL && strcmp(host->up->machine, name) == 0);
}

bool machine_is_ambiguous(const struct app_view *v, const char *name)
{
    size_t count = 0;

    for (size_t i = 0; name[0] != '\0' && i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        count += !host->forgotten && !host->departed && (host->up != NULL || host->vanished) &&
                 machine_has_name(host, name);
    }
    return count > 1;
}

const struct app_host *machine_find(const struct app_view *v, const char *name)
{
    for (size_t i = 0; i < v->host_count; i++) {
        if (!v->hosts[i].forgotten && machine_has_name(&v->hosts[i], name)) {
            return &v->hosts[i];
        }
    }
    return NULL;
}

bool machine_allows(const Fly__V1__AppProcess *p, const struct app_host *host)
{
    return p->machine[0] == '\0' || machine_has_name(host, p->machine);
}

const struct app_host *machine_find_other(const Fly__V1__App *app, const struct app_view *v,
                                          const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        if (host->up != NULL && !machine_allows(p, host) &&
            app_slots(app, p, host->slice, SLOTS_ACTIVE) > 0) {
            return host;
        }
    }
    return NULL;
}
