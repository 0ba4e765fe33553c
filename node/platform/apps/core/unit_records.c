#include "node/platform/apps/core/unit_records.h"

#include <string.h>

#include "node/platform/apps/core/unit.h"
#include "proto/base/check.h"

bool unit_records_matter(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (app->standbys[i]->n_members > 0 ||
            (app->standbys[i]->interval_ms != 0 && databases_kind(app) != NULL)) {
            return true;
        }
    }
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        if (app->current->processes[i]->n_links > 0) {
            return app->protection != NULL && app->protection->with_databases;
        }
    }
    return false;
}

static void add(struct unit_records *out, const Fly__V1__App *self, const Fly__V1__App *app)
{
    if (app == NULL || strcmp(app->name, self->name) == 0 ||
        out->count == FLY_ARRAY_COUNT(out->apps)) {
        return;
    }
    for (size_t i = 0; i < out->count; i++) {
        if (out->apps[i] == app) {
            return;
        }
    }
    out->apps[out->count++] = app;
}

void unit_records_find(const struct app_catalog *catalog, const Fly__V1__App *app,
                       struct unit_records *out)
{
    struct app_databases databases;

    out->count = 0;
    add(out, app, unit_find_lead(catalog, app).app);
    add(out, app, unit_protector(catalog, app));
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (unit_is_mirror(entry)) {
            add(out, app, app_catalog_find(catalog, app->owner, entry->leader));
            continue;
        }
        for (size_t k = 0; k < entry->n_members; k++) {
            add(out, app, app_catalog_find(catalog, app->owner, entry->members[k]->app));
        }
    }
    databases_of_app(catalog, app, &databases);
    for (size_t i = 0; i < databases.own.count; i++) {
        add(out, app, databases.own.apps[i]);
    }
}
