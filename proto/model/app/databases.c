#include "proto/model/app/databases.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/model/app/app_life.h"
#include "proto/model/service.h"

static const struct {
    const char *name;
    uint32_t port;
} kinds[] = {{"postgres", 5432}, {"mariadb", 3306}, {"redis", 6379}};

static bool includes(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static const Fly__V1__AppRelease *next_release(const Fly__V1__App *app)
{
    return app->rollout != NULL ? app->rollout->release : NULL;
}

static const Fly__V1__AppRelease *release_of(const Fly__V1__App *app)
{
    return app->current != NULL ? app->current : next_release(app);
}

const Fly__V1__App *app_catalog_find(const struct app_catalog *catalog, const char *owner,
                                     const char *name)
{
    for (size_t i = 0; i < catalog->count; i++) {
        const Fly__V1__App *app = catalog->at(catalog->source, i);
        if (strcmp(app->name, name) == 0 && strcmp(app->owner, owner) == 0) {
            return app;
        }
    }
    return NULL;
}

bool database_list_has(const struct database_list *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->apps[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* --- databases --- */

static bool offers_port(const Fly__V1__Service *service, uint32_t port)
{
    for (size_t i = 0; service != NULL && i < service->n_link_ports; i++) {
        if (service->link_ports[i] == port) {
            return true;
        }
    }
    return false;
}

const char *databases_kind(const Fly__V1__App *app)
{
    const Fly__V1__AppRelease *release = release_of(app);

    if (release == NULL || release->n_processes == 0 || release->processes[0]->n_volumes == 0) {
        return NULL;
    }
    for (size_t i = 0; i < release->n_processes; i++) {
        if (release->processes[i]->n_links > 0 || (i > 0 && !release->processes[i]->one_off)) {
            return NULL;
        }
    }
    const Fly__V1__AppProcess *server = release->processes[0];
    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        if (strcmp(server->name, kinds[i].name) == 0 &&
            offers_port(server->service, kinds[i].port)) {
            return kinds[i].name;
        }
    }
    return NULL;
}

/* --- their users --- */

static bool links_to(const Fly__V1__AppRelease *release, const char *name)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        if (includes(release->processes[i]->links, release->processes[i]->n_links, name)) {
            return true;
        }
    }
    return false;
}

static bool shares_with(const Fly__V1__AppProcess *p, const Fly__V1__AppProcess *server)
{
    for (size_t i = 0; i < server->n_volumes; i++) {
        if (includes(p->volumes, p->n_volumes, server->volumes[i])) {
            return true;
        }
    }
    for (size_t i = 0; i < server->service->n_networks; i++) {
        if (service_has_network(p->service, server->service->networks[i]->name)) {
            return true;
        }
    }
    return false;
}

static bool uses(const Fly__V1__AppRelease *release, const Fly__V1__App *database)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        if (shares_with(release->processes[i], release_of(database)->processes[0])) {
            return true;
        }
    }
    return links_to(release, database->name);
}

/* `newer` may be NULL, and replaces the catalog's version of its record. */
static void find_users(const struct app_catalog *catalog, const Fly__V1__App *database,
                       const Fly__V1__App *newer, bool with_pending, struct database_list *out)
{
    struct database_list future = {.count = 0};

    out->count = 0;
    for (size_t i = 0; i < catalog->count + (newer != NULL ? 1 : 0); i++) {
        const Fly__V1__App *app = i < catalog->count ? catalog->at(catalog->source, i) : newer;
        if (strcmp(app->owner, database->owner) != 0 || strcmp(app->name, database->name) == 0 ||
            (newer != NULL && i < catalog->count && strcmp(app->name, newer->name) == 0)) {
            continue;
        }
        struct database_list *list =
            uses(app->current, database) ? out
            : uses(next_release(app), database) || app_preset_links_to(app, database->name)
                ? &future
                : NULL;
        if (list != NULL && list->count < DATABASES_MAX) {
            list->apps[list->count++] = app;
        }
    }
    if (out->count == 0) {
        *out = future;
        return;
    }
    for (size_t i = 0; with_pending && i < future.count && out->count < DATABASES_MAX; i++) {
        if (future.apps[i]->current == NULL) {
            out->apps[out->count++] = future.apps[i];
        }
    }
}

void databases_users(const struct app_catalog *catalog, const Fly__V1__App *database,
                     struct database_list *out)
{
    out->count = 0;
    if (databases_kind(database) != NULL) {
        find_users(catalog, database, NULL, false, out);
    }
}

void databases_clients(const struct app_catalog *catalog, const Fly__V1__App *database,
                       struct database_list *out)
{
    out->count = 0;
    if (databases_kind(database) != NULL) {
        find_users(catalog, database, NULL, true, out);
    }
}

const char *databases_other_user(const Fly__V1__AppStatus *database, const char *app)
{
    for (size_t i = 0; i < database->n_database_users; i++) {
        if (strcmp(database->database_users[i], app) != 0) {
            return database->database_users[i];
        }
    }
    return NULL;
}

const Fly__V1__App *databases_owner(const struct app_catalog *catalog, const Fly__V1__App *database)
{
    struct database_list users;

    databases_users(catalog, database, &users);
    if (users.count != 1) {
        return NULL;
    }
    const Fly__V1__App *app = users.apps[0];
    return links_to(app->current, database->name) || links_to(next_release(app), database->name) ||
                   app_preset_links_to(app, database->name)
               ? app
               : NULL;
}

static void add_linked(const struct app_catalog *catalog, const Fly__V1__App *app, const char *name,
                       struct app_databases *out)
{
    struct database_list users;

    if (database_list_has(&out->own, name) || database_list_has(&out->shared, name)) {
        return;
    }
    const Fly__V1__App *database = app_catalog_find(catalog, app->owner, name);
    if (database == NULL || databases_kind(database) == NULL) {
        return;
    }
    find_users(catalog, database, app, false, &users);
    struct database_list *list =
        users.count == 1 && users.apps[0] == app ? &out->own : &out->shared;
    if (list->count < DATABASES_MAX) {
        list->apps[list->count++] = database;
    }
}

void databases_of_app(const struct app_catalog *catalog, const Fly__V1__App *app,
                      struct app_databases *out)
{
    struct app_preset_release preset;
    const Fly__V1__AppRelease *releases[] = {app->current, next_release(app),
                                             app_preset_release(app, &preset)};

    out->own.count = out->shared.count = 0;
    for (size_t r = 0; r < FLY_ARRAY_COUNT(releases); r++) {
        for (size_t i = 0; releases[r] != NULL && i < releases[r]->n_processes; i++) {
            const Fly__V1__AppProcess *p = releases[r]->processes[i];
            for (size_t k = 0; k < p->n_links; k++) {
                add_linked(catalog, app, p->links[k], out);
            }
        }
    }
}
