/*
 * front_settings - what admins set for the whole cluster: quotas, regions, who destroys
 * allocations, and who reaches automatic ports. It lies in the book that all nodes have
 * (node/auth/core/token_book.h).
 */
#ifndef FLY_NODE_ADMIN_FRONT_SETTINGS_H
#define FLY_NODE_ADMIN_FRONT_SETTINGS_H

#include "fly/v1/app_nodes.pb-c.h"
#include "node/server/handler.h"
#include "proto/model/quota/quota.h"

/* Call it once, before the other functions. */
void front_settings_load(struct front *f);
/* Regions that were set come into the catalog. */
void front_settings_tick(struct front *f);
/* The subject's own quota, or else the default. False: it has no limit, and `out` is zero. */
bool front_quota_of(const struct front *f, const char *subject, struct quota *out);
/* What an admin has set for this subject, or for TOKEN_DEFAULT_QUOTA. It may have no limit. */
bool front_own_quota(const struct front *f, const char *subject, struct quota *out);
/* The longest life of an allocation of this user; 0: any. */
uint32_t front_quota_ttl_s(const struct front *f, const char *subject);

/* Whether only its owner or an admin may destroy an allocation. */
bool front_only_owners_destroy(const struct front *f);
/* Whether this node knows of no admin's choice. */
bool front_destroy_policy_is_default(const struct front *f);

/* Whether the cluster limits automatic ports to the LAN. */
bool front_lan_only(const struct front *f);
/* Fills and returns `out`, for another node. NULL: no admin has set the audience. */
Fly__V1__AudienceSetting *front_audience_tell(const struct front *f, Fly__V1__AudienceSetting *out);
/* Takes another node's setting if it is newer. `setting` may be NULL. */
void front_audience_learn(struct front *f, const Fly__V1__AudienceSetting *setting);

#endif
