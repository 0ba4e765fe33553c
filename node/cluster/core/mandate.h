/*
 * mandate - whether a node may act for a cluster that uses etcd. Pure.
 *
 * Gossip chooses the acting node, but etcd accepts a change from any node that reaches a quorum
 * over TCP. Two checks keep a node with a wrong view from acting. Neither counts a peer that is
 * really unreachable, because etcd itself stops the smaller side of a partition.
 */
#ifndef FLY_NODE_CLUSTER_CORE_MANDATE_H
#define FLY_NODE_CLUSTER_CORE_MANDATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { MANDATE_DOUBT_MS = 3000 }; /* for a suspected peer to answer over TCP */

/* A peer that has not left; it may be this node. */
struct mandate_peer {
    uint32_t slice;
    bool alive; /* these two: as gossip sees it */
    bool suspected;
    int64_t state_age_ms;
    bool answers; /* over TCP */
};

/* The peers that may be running. All zero at first. */
struct mandate_census {
    uint32_t heard;
    uint32_t unheard;
    uint32_t lowest_slice; /* its side wins a tie */
    bool hears_lowest;
};

void mandate_count(struct mandate_census *census, const struct mandate_peer *peer);
bool mandate_is_minority(const struct mandate_census *census);

/* Another peer's answer to a coordinator that is about to decide. */
struct mandate_vote {
    uint32_t slice;
    uint32_t coordinator; /* in its view; 0: it names none */
};

/* Whether a peer follows a coordinator that has not answered the node `self`. Any two quorums share
 * a peer, so of two coordinators that do not hear each other, at most one passes this check. */
bool mandate_has_rival(uint32_t self, const struct mandate_vote *votes, size_t count);

/* Whether a node may take a host for removed. After a blackout, gossip has not `listed` the hosts
 * that are still booting. Stored members have no slices, so any missing one may be this host. */
bool mandate_has_departed(bool listed, bool misses_members);

#endif
