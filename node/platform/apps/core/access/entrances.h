/*
 * entrances - the ways into an app that its releases have, and the record's list of who added each
 * and to which user each link leads. Pure.
 *
 * Decision 0095 explains the design.
 */
#ifndef FLY_NODE_APPS_CORE_ACCESS_ENTRANCES_H
#define FLY_NODE_APPS_CORE_ACCESS_ENTRANCES_H

#include "node/platform/apps/core/record.h"

#define ENTRANCE_KIND(name) FLY__V1__APP_ENTRANCE_KIND__APP_ENTRANCE_##name

/* `name` is as in AppEntrance, and may be valid only during the call. False ends the walk. */
typedef bool entrance_visitor(void *user, Fly__V1__AppEntranceKind kind, const char *name);

/* Visits the entrances of a release and of its release command, either of which may be NULL. An
 * entrance may come several times. Returns whether every visit returned true. */
bool entrances_visit(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *command,
                     entrance_visitor *visit, void *user);
/* `release` may be NULL. */
bool entrances_include(const Fly__V1__AppRelease *release, Fly__V1__AppEntranceKind kind,
                       const char *name);
/* The entry, also of a removed link; NULL: there is none. `recorded` may be NULL. */
const Fly__V1__AppEntrance *entrances_find(const Fly__V1__AppEntrances *recorded,
                                           Fly__V1__AppEntranceKind kind, const char *name);
/* Whether the app's link to `name` may lead to an app or VM of `user`. */
bool entrances_link_admits(const Fly__V1__App *app, const char *name, const char *user);
/* Whether the link of another user's launched VM means this app. `link_owner` is as in Link. */
bool entrances_vm_link_admits(const Fly__V1__App *target, const char *link_owner,
                              int64_t vm_created_ms);

enum deploy_origin { ORIGIN_NEW, ORIGIN_ROLLBACK, ORIGIN_TRASH, ORIGIN_BACKUP };

/* Where the release of a deploy comes from. `restore` is as in ChangeAppRequest. */
enum deploy_origin entrances_origin(const Fly__V1__AppRollout *rollout,
                                    const Fly__V1__App *restore);

#endif
