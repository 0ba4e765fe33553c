/*
 * failover - copies of an app that another host starts when theirs is gone, and never before they
 * have ended there (decision 0028).
 *
 * Their label `failover=SECONDS` says how long another node leads their slice before it gives them
 * up. Their own node lets them run for less than that, counted from its last proof that it leads:
 * that is their lease. Pure.
 */
#ifndef FLY_WIRE_FAILOVER_H
#define FLY_WIRE_FAILOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/model/placement.h"

#define FAILOVER_LABEL "failover="

enum {
    FAILOVER_MIN_S = 10,
    FAILOVER_MAX_S = 3600,
};

/* Of a VM with these labels; 0: it is no such copy. */
uint32_t failover_seconds(const char *labels);
/* The last quarter is for its end, and for clocks that go differently. */
int64_t failover_lease_ms(uint32_t seconds);
/* The number of the release that it runs; 0: it is no copy of an app. */
uint32_t failover_release(const char *labels);
/* The digest of that release; empty: it is no replica. */
void failover_digest(const char *labels, char out[static FLY_LABELS_SIZE]);
/* Whether that release has this digest. */
bool failover_release_is(const char *labels, const char *digest);

/* The key that launches the successor of a VM. It is at home in that VM's slice, whose log so
 * decides that there is only one. */
void failover_key(uint64_t vm, uint32_t mint_s, struct fly_key *out);
bool failover_key_is(uint64_t vm, const struct fly_key *key);

#endif
