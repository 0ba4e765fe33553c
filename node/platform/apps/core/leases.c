#include "node/platform/apps/core/leases.h"

#include "node/platform/standby/core/entry.h"

bool leases_on_volumes(const Fly__V1__App *app)
{
    for (size_t i = 0; app != NULL && i < app->n_standbys; i++) {
        if (entry_failover_s(app->standbys[i]) != 0) {
            return true;
        }
    }
    return false;
}

bool leases_on_primary(const Fly__V1__App *app, uint32_t slice)
{
    for (size_t i = 0; app != NULL && i < app->n_standbys; i++) {
        if (app->standbys[i]->primary == slice && entry_failover_s(app->standbys[i]) != 0) {
            return true;
        }
    }
    return false;
}

static bool is_leased(const Fly__V1__AppRelease *release)
{
    return release != NULL && release->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
}

bool leases_on_replicas(const Fly__V1__App *app)
{
    return is_leased(app->current) || (app->rollout != NULL && is_leased(app->rollout->release));
}

bool leases_are_suspended(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (app->standbys[i]->suspended && app->standbys[i]->failover_s != 0) {
            return true;
        }
    }
    return false;
}
