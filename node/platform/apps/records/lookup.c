/* lookup - finds records for the other subjects of the node, as node/platform/apps/records/apps.h
 * declares.
 */
#include <string.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/shared_state.h"
#include "proto/model/app/app_life.h"

const Fly__V1__App *apps_find(const struct front *f, const char *owner, const char *name)
{
    const struct app_entry *entry = table_find(&reconciler_of(f)->table, name, owner);

    return entry != NULL ? entry->app : NULL;
}

bool apps_may_change(const Fly__V1__App *app, const struct gate_peer *user)
{
    return strcmp(app->owner, user->subject) == 0 || (user->scopes & TOKEN_SCOPE_ADMIN) != 0 ||
           app_has_collaborator(app, user->subject);
}

/* Among other users' apps with one name. `app` may be NULL. */
static int rank(const Fly__V1__App *app, const struct gate_peer *user)
{
    return app == NULL ? 0 : 2 * apps_may_change(app, user) + app_has_release(app);
}

const Fly__V1__App *apps_resolve(const struct front *f, const struct gate_peer *user,
                                 const char *owner, const char *name)
{
    const struct app_table *t = &reconciler_of(f)->table;
    const Fly__V1__App *own = apps_find(f, owner[0] != '\0' ? owner : user->subject, name);
    const Fly__V1__App *other = NULL;

    if (owner[0] != '\0' || app_holds_name(own)) {
        return own;
    }
    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        const Fly__V1__App *app = t->entries[i]->app;
        other = app_holds_name(app) && rank(app, user) >= rank(other, user) ? app : other;
    }
    return other != NULL ? other : own;
}

size_t apps_count(const struct front *f)
{
    return reconciler_of(f)->table.count;
}

const Fly__V1__App *apps_at(const struct front *f, size_t index)
{
    return reconciler_of(f)->table.entries[index]->app;
}

uint64_t apps_version(const struct front *f)
{
    return reconciler_of(f)->table.changes;
}

bool apps_synced(const struct front *f)
{
    return reconciler_of(f)->synced;
}

bool apps_coordinates(const struct front *f)
{
    return reconciler_of(f)->coordinates;
}
