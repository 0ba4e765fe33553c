#include "node/platform/standby/stock.h"

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/host/host.h"
#include "node/platform/apps/records/apps.h"

static bool stores_release(const struct group *g, const Fly__V1__AppStandby *entry,
                           const Fly__V1__App *app, const Fly__V1__AppRelease *release)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (groups_include(entry, p) && !apps_host_stores(g->standby->front, app, p)) {
            return false;
        }
    }
    return true;
}

static bool stores_app(const struct group *g, const Fly__V1__AppStandby *entry, const char *name)
{
    const Fly__V1__App *app = apps_find(g->standby->front, g->owner, name);

    return app == NULL || stores_release(g, entry, app, app->current) ||
           stores_release(g, entry, app, app_target(app));
}

bool stock_is_complete(const struct group *g, const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; entry != NULL && i < entry->n_members; i++) {
        if (!stores_app(g, entry, entry->members[i]->app)) {
            return false;
        }
    }
    return entry == NULL || stores_app(g, entry, g->app);
}
