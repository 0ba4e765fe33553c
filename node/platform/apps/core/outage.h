/*
 * outage - gives hosts time to report after most of the cluster was unreachable. Pure.
 *
 * The time that a host has been away also runs while the coordinator is cut off or has no quorum.
 * Hosts then return seconds apart, so the first ones would take the replicas of the others.
 */
#ifndef FLY_NODE_APPS_CORE_OUTAGE_H
#define FLY_NODE_APPS_CORE_OUTAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* An election in etcd is shorter, and must not delay the failover that has caused it. */
enum { OUTAGE_MIN_MS = 5000 };

/* All zero at first. */
struct outage {
    int64_t since_ms; /* since when fewer than half of the hosts serve; 0: more do */
    size_t serving;
    int64_t grace_end_ms;
};

/* Call it whenever membership may have changed. */
void outage_observe(struct outage *outage, size_t serving, size_t hosts, int64_t now_ms);
/* Whether absent hosts may be about to return. They get as long as the outage has lasted, and at
 * most APP_HEAL_MS, from the return of the first host. */
bool outage_is_ending(const struct outage *outage, int64_t now_ms);

#endif
