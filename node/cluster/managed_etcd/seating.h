/*
 * seating - a node among those that run an etcd together: its own member, the client, where its
 * slice's log belongs, and, where the root slice is led, who has a member (council.h).
 *
 * What nodes say in gossip is all that they need of each other: their seats, and from who leads the
 * root slice whether logs belong together. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_SEATING_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_SEATING_H

#include "node/cluster/core/catalog/seen.h"
#include "node/cluster/core/catalog/successor.h"
#include "node/cluster/peers/directory.h"
#include "node/cluster/peers/links.h"
#include "node/etcd/etcd.h"
#include "node/slice/host.h"
#include "proto/model/store_health.h"
#include "proto/rpc/server.h"

enum { LEASE_ACTIVE = 1, LEASE_SUSPENDED = 2 };

struct leases_held {
    bool volumes;
    bool replicas;
    bool is_primary; /* this node, of one of those volumes */
};

/* Who holds leases in etcd, and thus depends on it. */
struct lease_source {
    struct leases_held (*held)(void *user);
    /* Names the holders whose failover is in one of these states. `together`: slices are in etcd.
     */
    size_t (*name)(void *user, bool together, unsigned states, char **out, size_t max);
};

struct catalog;
struct ledger;
struct seating;

/* Pointers are borrowed for its life. */
struct seating_config {
    uv_loop_t *loop;
    const char *state;
    const char *cluster; /* its id */
    uint32_t members;    /* wanted; 0: none, and this node has none */
    struct node_id node;
    uint32_t tag;
    uint32_t root_tag;
    const struct directory *directory;
    struct links *links;
    struct host *const *host;          /* of the slice here */
    const struct lease_source *leases; /* NULL: nothing holds a lease */
    const struct seen *seen;
    /* This node leads the root slice. */
    bool (*leads_root)(void *user);
    /* The node of this member was in the cluster and is not revoked, but gossip does not list it.
     */
    bool (*is_missing)(void *user, const struct node_id *half);
    bool (*is_revoked)(void *user, const struct node_id *half);
    /* The members began anew: logs there may end earlier than they did. */
    void (*read_again)(void *user, enum host_successor why);
    /* Gossip has told this node of the others, or has found none. */
    bool (*knows_members)(void *user);
    /* The slice's peer was removed. The slice is still served, and only etcd can hold it. */
    bool (*is_homeless)(void *user, uint32_t slice);
    const struct successor *(*successor)(void *user);
    const struct catalog *(*catalog)(void *user);
    const struct ledger *(*ledger)(void *user);
    bool (*is_retired)(void *user, uint32_t slice);
    /* Any thread: has seating_rung called soon, on the loop's. */
    void (*ring)(void *user);
    void *user;
};

/* `etcd`: the client, which the caller closes before this. */
enum fly_status seating_create(struct seating **out, const struct seating_config *config,
                               struct etcd **etcd, struct fly_error *error);
/* The slice is open: its log stays where it is until somebody says more. */
void seating_begin(struct seating *s);
/* Often; `serving`: the node does, so it may decide and move. */
void seating_turn(struct seating *s, bool serving, int64_t now_ms);
void seating_rung(struct seating *s);
/* What every node knows, also one without a seating. */
struct seating_cluster {
    const struct directory *directory;
    uint32_t root_tag;
    const struct lease_source *leases; /* as in seating_config */
    void *user;
    const char *missing; /* the names of former members that gossip no longer lists */
    const struct successor *successor;
};

/* NULL: this node has no part in it. False: not one of its methods. */
bool seating_call(struct seating *s, const struct seating_cluster *cluster, struct rpc_call *call);
/* What it says of itself. */
void seating_tell(const struct seating *s, struct gossip_meta *meta);
/* For people: what may die, and what is in the way; empty with only one peer. */
enum { SEATING_SUMMARY_SIZE = 512, SEATING_NAMES_SIZE = 200 };
struct store_health seating_summary(const struct directory *directory, const char *missing,
                                    char out[static SEATING_SUMMARY_SIZE]);
/* If the store has no quorum, names the peers of which enough must start. False: it has one, or
 * no peer is absent. */
bool seating_awaited(const struct directory *directory, const char *missing,
                     char out[static SEATING_NAMES_SIZE]);
/* The note for people about one node. */
const char *seating_note(const struct gossip_member *m);
/* The peer says so, for its etcd member or for its other files. */
bool seating_disk_is_full(const struct gossip_member *m);
/* It has a member. NULL is fine. */
bool seating_sits(const struct seating *s);
/* The node stops: true until it can do so without harm to the others. `for_good`: it never
 * returns, so it keeps no seat. NULL is fine. */
bool seating_leaving(struct seating *s, bool for_good, int64_t now_ms);
/* closed() follows from the loop. */
void seating_close(struct seating *s, void (*closed)(void *user), void *user);
/* After the loop's last turn. NULL is fine. */
void seating_destroy(struct seating *s);

#endif
