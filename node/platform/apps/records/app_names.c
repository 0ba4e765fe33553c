#include "node/platform/apps/records/app_names.h"

#include <string.h>

#include "node/platform/apps/core/access/name_hold.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/net/proxy/registry.h"
#include "node/platform/runtime/agent/trash/app_id.h"
#include "proto/base/clock_watch.h"
#include "proto/model/app/app_life.h"

/* --- links --- */

/* The owner of the VM that a link of `user` reaches; NULL: no VM has the name. */
static const char *find_vm_owner(const struct names *names, const char *name, const char *user)
{
    struct index_cursor cursor = names_find(names, name);
    const struct named_vm *oldest = NULL;

    for (const struct named_vm *vm; (vm = names_next(names, name, &cursor)) != NULL;) {
        if (strcmp(vm->subject, user) == 0) {
            return user;
        }
        oldest = oldest == NULL || names_is_older(vm, oldest) ? vm : oldest;
    }
    const struct named_vm *holder = names_holder(names, name);
    return holder != NULL ? holder->subject : oldest != NULL ? oldest->subject : NULL;
}

static struct name_use find_use(const void *front, const char *owner, const char *name)
{
    const struct front *f = front;
    const struct app_table *t = &reconciler_of(f)->table;
    const Fly__V1__App *own = apps_find(f, owner, name);
    const char *user = find_vm_owner(f->config.platform->names, name, owner);

    if (app_holds_name(own) || app_name_is_kept(own) || user == owner) {
        return (struct name_use){.was_own = own != NULL};
    }
    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        user = app_has_release(t->entries[i]->app) ? t->entries[i]->app->owner : user;
    }
    return (struct name_use){.other = user, .was_own = own != NULL};
}

void app_names_describe(const struct front *f, struct app_view *view)
{
    view->knows_names = apps_synced(f) && registry_complete(f->config.platform->registry);
    view->name_use = find_use;
    view->user = f;
}

/* --- the trash --- */

static bool has_expired(int64_t destroyed_ms)
{
    const struct timeline timeline = clock_watch_timeline();

    return timeline_age_ms(&timeline, destroyed_ms) >= TRASH_KEPT_MS;
}

bool app_name_is_kept(const Fly__V1__App *app)
{
    const struct name_hold hold = app != NULL ? name_hold_of(app) : (struct name_hold){NULL, 0};

    return hold.count > 0 && !has_expired(hold.destroyed_ms[0]);
}

const char *app_name_keeper(const struct front *f, const char *name, const char *user)
{
    const struct app_table *t = &reconciler_of(f)->table;
    const Fly__V1__App *own = apps_find(f, user, name);

    /* Before the upgrade, two users may have had the name in turn. */
    if (app_has_release(own) || app_name_is_kept(own)) {
        return NULL;
    }
    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        const Fly__V1__App *app = t->entries[i]->app;
        /* If both saved values under 0.16.0, the one who gives up must not block the other. */
        const bool has_yielded =
            app_holds_name(own) && app->trashed != NULL && app->trashed->pending;
        if (!app_has_release(app) && !has_yielded && app_name_is_kept(app)) {
            return app->owner;
        }
    }
    return NULL;
}

static bool is_emptied(const Fly__V1__TrashQuestion *q, const Fly__V1__App *app,
                       int64_t destroyed_ms)
{
    char id[TRASH_ID_SIZE];

    trash_app_id(app->owner, app->name, destroyed_ms, id);
    return q->n_ids == 0 || app_names_include(q->ids, q->n_ids, id);
}

const Fly__V1__App *app_name_kept_by(const struct front *f, const Fly__V1__TrashQuestion *q,
                                     int64_t *destroyed_ms)
{
    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        if ((q->subject[0] != '\0' && strcmp(app->owner, q->subject) != 0) ||
            !app_name_is_kept(app)) {
            continue;
        }
        const struct name_hold hold = name_hold_of(app);
        for (size_t k = 0; k < hold.count; k++) {
            if (is_emptied(q, app, hold.destroyed_ms[k])) {
                *destroyed_ms = hold.destroyed_ms[k];
                return app;
            }
        }
    }
    return NULL;
}
