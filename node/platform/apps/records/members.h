/*
 * members - what membership means for apps: who coordinates, and how long each host has been away.
 */
#ifndef FLY_NODE_APPS_RECORDS_MEMBERS_H
#define FLY_NODE_APPS_RECORDS_MEMBERS_H

#include "node/cluster/peers/directory.h"
#include "node/platform/apps/records/extensions.h"

/* Reads the directory; members_turn does so only if it has not lately. */
void members_look(struct reconciler *r, int64_t now_ms);
void members_turn(struct reconciler *r, int64_t now_ms);
/* A live member that stores records, with one of these roles. */
bool members_stores(const struct gossip_member *m, uint32_t roles);
/* The serving peer with the lowest id; NULL: there is none, or this is a development node. */
const struct gossip_member *members_coordinator(const struct reconciler *r);
/* Whether this node is the coordinator at this moment. */
bool members_coordinates(const struct reconciler *r);
/* Whether this node's host is shutting down. */
bool members_evacuates(const struct reconciler *r);
/* 0: the slice's host serves. */
int64_t members_away_ms(struct reconciler *r, uint32_t slice, int64_t now_ms);
/* Whether an admin has declared the slice lost, or has retired it. */
bool members_is_forgotten(const struct reconciler *r, uint32_t slice);
/* All hosts, and those that `app` (may be NULL) names, without reports. */
struct app_host *members_hosts(struct reconciler *r, const Fly__V1__App *app, int64_t now_ms,
                               struct pool *pool, size_t *count);
/* Fills in what the view says about versions and etcd. */
void members_describe(const struct reconciler *r, struct app_view *view);

#endif
