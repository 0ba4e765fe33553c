/*
 * directory - the node loop's picture of the members, and which of them leads which slice.
 *
 * A slice belongs to the member whose credential names it: its host, on whose machine its VMs run.
 * Others lead it only if host and they share their slices' logs. Of several that say so the highest
 * epoch leads. A dead leader stays named. No IO; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_DIRECTORY_H
#define FLY_NODE_CLUSTER_PEERS_DIRECTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "gossip/gossip.h"

enum {
    DIRECTORY_MEMBERS_MAX = 1024,
    DIRECTORY_SLICES_MAX = 256,
    DIRECTORY_URL_SIZE = 96,
    DIRECTORY_HOST_SIZE = 50,
    DIRECTORY_CLOCK_SIZE = 96,
    DIRECTORY_CLOCK_APART_S = 10, /* what nobody need know of */
};

/* A slice as gossip tells of it. */
struct directory_slice {
    uint32_t tag;
    uint64_t epoch;
    struct node_id owner;
};

struct directory {
    struct gossip_member *members; /* DIRECTORY_MEMBERS_MAX */
    uint32_t member_count;
    struct directory_slice slices[DIRECTORY_SLICES_MAX];
    uint32_t slice_count;
    uint64_t slices_lost; /* claims of slices over the maximum */
    uint64_t updates;     /* calls of directory_update */
    uint64_t moves;       /* times that a slice got another leader */
    uint32_t clocks;      /* of living members, this node's among them, that are compared */
    int64_t own_clock_ms; /* clocks are told less this node's boot clock (gossip.h) */
    int64_t clock_ms;     /* the cluster's: the middle one of three or more, else this node's */
    /* Behind NAT, this node's advertised and local address as they stand in a URL; else "". */
    char nat_outside[DIRECTORY_HOST_SIZE];
    char nat_inside[DIRECTORY_HOST_SIZE];
    /* The cluster uses etcd, and gossip shows this node only a minority of the running peers. The
     * node then performs no shared duty (node/cluster/core/mandate.h). */
    bool in_minority;
    /* The managed store that this node follows, and whether it waits for an admin's choice between
     * that one and another (node/cluster/managed_etcd/dispute.h). */
    uint32_t store_rank;
    bool store_disputed;
    int64_t store_distance_ms; /* to the farthest live member of the managed etcd */
    int64_t peer_distance_ms;  /* to the farthest live peer */
    uint32_t version; /* the cluster's (proto/model/cluster_version.h); 0: none is stored */
    bool has_served;  /* this node, since its start */
    char version_awaits[NODE_NAME_SIZE]; /* a member that is off or older; or "" */
};

void directory_init(struct directory *d);
void directory_fini(struct directory *d);
/* Both addresses are numeric, and equal without NAT. */
void directory_set_nat(struct directory *d, const char *advertised, const char *local);
/* The host to which this machine connects in order to reach `host`, both as they stand in a URL.
 * Many routers do not lead a machine back to its own translated address. */
const char *directory_dial_host(const struct directory *d, const char *host);
/* directory_rpc_url for a connection from this machine. */
void directory_dial_url(const struct directory *d, const struct gossip_member *m,
                        char out[static DIRECTORY_URL_SIZE]);
/* d->members[0..count) was filled anew: finds the slices' leaders. */
void directory_update(struct directory *d, uint32_t count);
/* Time passed: this node's own clock may have been set. Nearly free. */
void directory_pass_time(struct directory *d, int64_t boot_ms, int64_t wall_ms);

/* The measured round trip to a live member, up to a second. 0 on a LAN, and if it is unknown. */
int64_t directory_distance_ms(const struct gossip_member *m);
/* How much longer than on a LAN a call may take to a node at that distance. The node may have to
 * wait for etcd, whose members are at most as far from it as they are by way of this node. */
int64_t directory_allowance_ms(const struct directory *d, int64_t distance_ms);
/* The same for the farthest peer. */
int64_t directory_peer_allowance_ms(const struct directory *d);

/* It lives and tells its clock, or is this node. */
bool directory_compares_clock(const struct gossip_member *m);
/* The member's clock, of the cluster's; 0: they differ by less than a step. */
int64_t directory_clock_ahead_ms(const struct directory *d, const struct gossip_member *m);
/* What a person should know of the member's clock, or of this node's if it is the member; "": it
 * goes as the others'. */
void directory_clock_text(const struct directory *d, const struct gossip_member *m,
                          char out[static DIRECTORY_CLOCK_SIZE]);

/* NULL: not known. Borrowed until the next update. */
const struct gossip_member *directory_member(const struct directory *d, const struct node_id *id);
const struct directory_slice *directory_slice(const struct directory *d, uint32_t tag);
/* The member that leads the slice, whatever its state; NULL: not known. */
const struct gossip_member *directory_owner(const struct directory *d, uint32_t tag);
/* The same if it lives, still says so and does not hand the slice over; else NULL. */
const struct gossip_member *directory_leader(const struct directory *d, uint32_t tag);
/* That is another node, and nobody doubts that it lives. */
bool directory_led_by_another(const struct directory *d, uint32_t tag);
/* The one that it belongs to. */
const struct gossip_member *directory_host(const struct directory *d, uint32_t tag);
/* The peer that decides about etcd once the root slice is forgotten: the serving one with the
 * lowest slice. NULL: none can. */
const struct gossip_member *directory_acting_chair(const struct directory *d);
/* Whether other nodes may lead the member's slice: its log is in etcd, or may be at any moment. */
bool directory_shares_slice(const struct gossip_member *m);
/* Alive and its loop runs: new work may go there. */
bool directory_serves(const struct gossip_member *m);
/* Whether the node serves or may in a moment: it starts, stalls or is suspect, but is not in
 * quarantine. */
bool directory_may_serve(const struct gossip_member *m);
/* It serves, runs programs, and its disk has not failed. */
bool directory_takes_replicas(const struct gossip_member *m);

/* Nodes share a duty without an election: of the eligible members, the one with the lowest id acts.
 * Two nodes with different pictures may therefore both act for a while. */
typedef bool directory_eligible(const struct gossip_member *m, const void *user);
bool directory_precedes(const struct gossip_member *m, const struct node_id *id);
/* NULL: no member is eligible, or this node is `in_minority`. */
const struct gossip_member *directory_acting(const struct directory *d,
                                             directory_eligible *eligible, const void *user);
/* How many eligible members precede `id`. The count stops at `max`. */
size_t directory_rank(const struct directory *d, const struct node_id *id, size_t max,
                      directory_eligible *eligible, const void *user);

/* "10.0.0.1", "[fd00::1]": as it stands in a URL. */
void directory_host_text(const struct gossip_member *m, char *out, size_t max);
/* Where VMs' ports are on a node with this address (numeric). Cookies know no
 * ports: a dashboard on loopback must not share its host with programs. */
const char *directory_vm_host(const char *host);
/* The same of the VMs of a slice, as it stands in a URL. False, "": its host is not known. */
bool directory_vm_address(const struct directory *d, uint32_t tag, char *out, size_t max);
/* "tls+tcp://10.0.0.1:7401" */
void directory_rpc_url(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE]);
/* "tcp://10.0.0.1:7402"; empty when it publishes nothing. */
void directory_pub_url(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE]);
/* "nng+tls+tcp://10.0.0.1:7405"; empty when nng's sockets are not answered. */
void directory_nng_url(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE]);
/* "https://10.0.0.1:7403"; empty when it has no dashboard that others reach. */
void directory_http_url(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE]);
/* "10.0.0.1:7400" */
void directory_gossip_text(const struct gossip_member *m, char out[static DIRECTORY_URL_SIZE]);
const char *directory_state_name(enum gossip_state state);

#endif
