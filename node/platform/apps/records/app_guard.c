#include "node/platform/apps/records/app_guard.h"

#include <string.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/shared_state.h"

enum target_guard app_guard_of_claim(const struct front *f, const struct domain_entry *claim)
{
    const Fly__V1__DomainRecord *r = claim->record;
    const Fly__V1__App *app =
        r->n_routes > 0 && domain_in_effect(claim) ? apps_find(f, r->owner, r->app) : NULL;

    return app != NULL ? target_guard_of(app, r) : GUARD_NONE;
}

enum target_guard app_guard_of(const struct front *f, const Fly__V1__App *app)
{
    const struct domain_set *set = reconciler_of(f)->domains;
    enum target_guard most = GUARD_NONE;

    for (size_t i = 0; app != NULL && set != NULL && i < set->count; i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        if (strcmp(r->app, app->name) == 0 && strcmp(r->owner, app->owner) == 0) {
            const enum target_guard guard = app_guard_of_claim(f, &set->entries[i]);
            most = guard > most ? guard : most;
        }
    }
    return most;
}

bool app_guard_closes_address(const struct front *f, const Fly__V1__App *app)
{
    return app_guard_of(f, app) == GUARD_ADDRESS;
}

uint64_t app_guard_version(const struct front *f)
{
    const struct domain_set *set = reconciler_of(f)->domains;

    return set != NULL ? set->version : 0;
}

void app_guard_each(const struct front *f, void (*each)(void *user, const Fly__V1__DomainRecord *r),
                    void *user)
{
    const struct domain_set *set = reconciler_of(f)->domains;

    for (size_t i = 0; set != NULL && i < set->count; i++) {
        if (app_guard_of_claim(f, &set->entries[i]) != GUARD_NONE) {
            each(user, set->entries[i].record);
        }
    }
}
