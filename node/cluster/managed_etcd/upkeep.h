/*
 * upkeep - keeps the database file of this node's etcd member small, as upkeep_plan.h decides.
 *
 *   status ─▶ compact, or recount
 *          └▶ list the members ─▶ status of each ─▶ lock ─▶ defragment ─▶ unlock
 *
 * Each call has its own connection, because it must reach one particular member. A failed call
 * ends the round. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_UPKEEP_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_UPKEEP_H

#include "node/cluster/managed_etcd/member.h"
#include "node/cluster/peers/directory.h"

struct upkeep;

/* Pointers are borrowed until upkeep_stop. */
struct upkeep_config {
    uv_loop_t *loop;
    struct member *member;
    const struct directory *directory;
    int (*dial)(void *user, unsigned at); /* a socket to the member of seats_at; -1: none */
    void *user;
};

struct upkeep *upkeep_create(const struct upkeep_config *config);
/* Call often. */
void upkeep_turn(struct upkeep *u);
void upkeep_stop(struct upkeep *u);
/* After the loop's last turn. */
void upkeep_destroy(struct upkeep *u);

#endif
