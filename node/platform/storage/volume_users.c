#include "node/platform/storage/volume_users.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/volume_guard.h"

enum { APPS_MAX = 32 /* that are named for one volume */ };

void volume_users_name(const struct front *f, Fly__V1__VolumesReply *reply, struct pool *pool)
{
    struct app_records records;

    f->config.platform->sharing->records(f, pool, &records);
    for (size_t i = 0; i < reply->n_volumes; i++) {
        Fly__V1__HostVolume *v = reply->volumes[i];
        v->apps = (char **)pool_take(pool, APPS_MAX, sizeof(char *));
        v->n_apps = 0;
        for (size_t k = 0; k < records.count && v->n_apps < APPS_MAX; k++) {
            if (volume_guard_user(records.apps[k], v->subject, v->name) != NULL) {
                v->apps[v->n_apps++] = records.apps[k]->name;
            }
        }
    }
}

enum volume_use volume_users_find(const struct front *f, const char *owner, const char *name,
                                  uint32_t slice)
{
    struct pool pool = {0};
    struct app_records records;

    f->config.platform->sharing->records(f, &pool, &records);
    const bool mounted = volume_guard_app(&records, owner, name, slice) != NULL;
    pool_free(&pool);
    return mounted ? VOLUME_MOUNTED : records.complete ? VOLUME_UNUSED : VOLUME_USE_UNKNOWN;
}

bool volume_users_allow_removal(const struct front *f, const char *machine,
                                Fly__V1__VolumesReply *all, struct pool *pool)
{
    Fly__V1__HostVolume **meant =
        (Fly__V1__HostVolume **)pool_take(pool, all->n_volumes, sizeof(void *));
    struct app_records records;
    char why[APP_TEXT_SIZE] = "";
    size_t count = 0;

    f->config.platform->sharing->records(f, pool, &records);
    for (size_t i = 0; i < all->n_volumes; i++) {
        Fly__V1__HostVolume *copy = all->volumes[i];
        if (machine[0] != '\0' && strcmp(machine, copy->machine) != 0) {
            continue;
        }
        const Fly__V1__App *app = volume_guard_removal(&records, all, copy);
        if (app != NULL) {
            (void)snprintf(why, sizeof why,
                           "the app %s mounts it: destroy the app, or deploy it without the "
                           "volume, first",
                           app->name);
        }
        meant[count++] = copy;
    }
    for (size_t i = 0; why[0] != '\0' && i < count; i++) {
        meant[i]->failed = pool_text(pool, why);
    }
    all->volumes = meant;
    all->n_volumes = count;
    return count > 0 && why[0] == '\0';
}
