/*
 * releases - what the members' releases mean for the cluster's version. No I/O.
 *
 * A node is ready for the version of its release once it has served, and sees every member that it
 * remembers alive with that release. The version rises when all members say that they are ready, so
 * one that remembers an absent member keeps it down, even if the others never met that member.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_RELEASES_H
#define FLY_NODE_CLUSTER_PEERS_RELEASES_H

#include "node/cluster/peers/directory.h"

/* Lists the live members that are too old for `version` as dead, so that nothing relies on them. */
void releases_exclude(struct gossip_member *members, uint32_t count, uint32_t version);
/* The state that gossip has observed, and the member's note, for people. */
enum gossip_state releases_observed_state(const struct gossip_member *m);
const char *releases_observed_note(const struct gossip_member *m);
/* A peer that is too old, if all other members that run are too old; otherwise NULL. */
const struct gossip_member *releases_old_cluster(const struct directory *d);
/* A listed member that is off or runs the previous release; NULL: there is none. */
const struct gossip_member *releases_lagging(const struct directory *d);
/* Whether all other members are ready. */
bool releases_agree(const struct directory *d);

#endif
