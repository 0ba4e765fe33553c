/*
 * apps - this node's copy of the app records, for the other subjects of the front.
 *
 * Everything here runs on the loop's thread. A record is borrowed until the next turn of the loop.
 */
#ifndef FLY_NODE_APPS_RECORDS_APPS_H
#define FLY_NODE_APPS_RECORDS_APPS_H

#include "fly/v1/apps.pb-c.h"
#include "node/auth/core/gate.h"

struct front;

/* NULL: this node has no record. The record of a destroyed app has no `current` or `rollout`. */
const Fly__V1__App *apps_find(const struct front *f, const char *owner, const char *name);
/* The record that a user means by `name`, as GetAppRequest describes. `owner` may be empty. */
const Fly__V1__App *apps_resolve(const struct front *f, const struct gate_peer *user,
                                 const char *owner, const char *name);
/* Whether the user is the owner, a collaborator or an admin. Scopes are not checked. */
bool apps_may_change(const Fly__V1__App *app, const struct gate_peer *user);
/* The records in order of name and owner, including those of destroyed apps. */
size_t apps_count(const struct front *f);
const Fly__V1__App *apps_at(const struct front *f, size_t index);
/* Changes whenever a record does. */
uint64_t apps_version(const struct front *f);
/* Whether this node has compared its records with those of every live peer since it started. */
bool apps_synced(const struct front *f);
/* Whether this node decides for the cluster. During a partition, one node on each side does. */
bool apps_coordinates(const struct front *f);

#endif
