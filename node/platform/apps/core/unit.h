/*
 * unit - an app and its own databases, which are placed and protected together. Pure.
 *
 * The app leads: its entries (fly.v1.AppStandby) list the volumes of its databases as members. A
 * database's record has only a mirror of that entry, on which neither hosts nor the coordinator
 * act.
 */
#ifndef FLY_NODE_APPS_CORE_UNIT_H
#define FLY_NODE_APPS_CORE_UNIT_H

#include "node/platform/apps/core/view.h"

bool unit_is_mirror(const Fly__V1__AppStandby *entry);
/* NULL: the record has none. */
const Fly__V1__AppStandby *unit_find_mirror(const Fly__V1__App *app);
/* The database whose volume this is; NULL: the volume is not a member. */
const char *unit_member_of(const Fly__V1__AppStandby *entry, const char *volume);
/* Whether a standby has the volume, and has it for this app and not for another of the unit. */
bool unit_covers_for(const Fly__V1__App *app, const char *volume);
/* The process of the current release, or else of the rollout, that mounts the volume; NULL: none
 * does. `app` may be NULL. */
const Fly__V1__AppProcess *unit_volume_user(const Fly__V1__App *app, const char *volume);

/* An entry of another record that has a volume of the database as a member. */
struct unit_lead {
    const Fly__V1__App *app; /* NULL: there is none */
    const Fly__V1__AppStandby *entry;
};
/* Prefers an entry that the database has yet to follow, and then one with a standby. */
struct unit_lead unit_find_lead(const struct app_catalog *catalog, const Fly__V1__App *database);
/* Whether the entry has a new primary to which its members may not have moved yet. */
bool unit_awaits_members(const Fly__V1__AppStandby *entry);

/* The own databases that the app's protection takes into its groups. */
void unit_find_claimed(const struct app_catalog *catalog, const Fly__V1__App *app,
                       struct database_list *out);
/* The app whose protection covers the database, or is about to; NULL: there is none. */
const Fly__V1__App *unit_protector(const struct app_catalog *catalog, const Fly__V1__App *database);
/* A member that is being deployed; NULL: there is none. */
const char *unit_deploying_member(const struct app_view *v, const Fly__V1__App *app,
                                  const Fly__V1__AppStandby *entry);

/* The host that has the rest of the unit; 0: there is none. */
uint32_t unit_host(const Fly__V1__App *app, const struct app_view *v);

#endif
