/*
 * sticky - sends the visitors of a sticky app to the same replica again.
 *
 * A cookie names the visitor's replica. A visitor without one, or whose replica has gone, gets a
 * replica by its address. Both depend only on the ids of the replicas, so all edges agree, and a
 * reload of HAProxy changes nothing.
 */
#ifndef FLY_NODE_NET_PROXY_STICKY_H
#define FLY_NODE_NET_PROXY_STICKY_H

#include <stdio.h>

#include "node/platform/apps/core/app_source.h"
#include "node/platform/net/proxy/names.h"
#include "node/platform/net/proxy/plan.h"

#define STICKY_MAP "sticky.map"

/* Rendezvous hashing: a key goes to the VM for which its weight is highest. */
uint64_t sticky_weight(uint64_t vm, uint64_t key);
/* Sets `sticky` in each copy. The loop's thread. */
void sticky_mark(struct plan_copy *copies, uint32_t count, const struct names *names,
                 const struct app_source *apps);

bool sticky_is_wanted(const struct plan *plan);
/* The map's lines, from malloc. */
char *sticky_map(const struct plan *plan);
/* For the defaults of the backends that have replicas, and for each of these backends. */
void sticky_put_rules(FILE *file);
void sticky_put_choice(FILE *file);

#endif
