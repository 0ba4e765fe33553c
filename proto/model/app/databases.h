/*
 * databases - which app a database of `flyrpc add` belongs to. Pure.
 *
 * The link in an app's record is the only place that states the relation. A database belongs to an
 * app of the same owner if no other app uses it.
 */
#ifndef FLY_PROTO_MODEL_APP_DATABASES_H
#define FLY_PROTO_MODEL_APP_DATABASES_H

#include <stdbool.h>
#include <stddef.h>

#include "fly/v1/apps.pb-c.h"

enum { DATABASES_MAX = 32 }; /* of one app; further ones stay separate */

/* The records of a cluster or of a backup. All zero: there are none. */
struct app_catalog {
    const Fly__V1__App *(*at)(const void *source, size_t index);
    const void *source;
    size_t count;
};

struct database_list {
    const Fly__V1__App *apps[DATABASES_MAX];
    size_t count;
};

struct app_databases {
    struct database_list own;
    struct database_list shared; /* other apps use these too */
};

/* NULL: the catalog has no such record. */
const Fly__V1__App *app_catalog_find(const struct app_catalog *catalog, const char *owner,
                                     const char *name);

/* "postgres", "mariadb" or "redis"; NULL: the app is not a database. */
const char *databases_kind(const Fly__V1__App *app);
/* The apps that link to the database, or share a network or a volume with it. A rollout or a preset
 * counts only if no live release does that. The list is cut at DATABASES_MAX. */
void databases_users(const struct app_catalog *catalog, const Fly__V1__App *database,
                     struct database_list *out);
/* The same with all apps that await their first live release. They take no database out of the
 * unit of a running app, but have its URL. */
void databases_clients(const struct app_catalog *catalog, const Fly__V1__App *database,
                       struct database_list *out);
/* A user of the database besides this app; NULL: its status names none. */
const char *databases_other_user(const Fly__V1__AppStatus *database, const char *app);
/* The app that the database belongs to; NULL: there is none, or this is no database. */
const Fly__V1__App *databases_owner(const struct app_catalog *catalog,
                                    const Fly__V1__App *database);
/* The databases that the app links to. `app` replaces the catalog's version of its record. */
void databases_of_app(const struct app_catalog *catalog, const Fly__V1__App *app,
                      struct app_databases *out);
bool database_list_has(const struct database_list *list, const char *name);

#endif
