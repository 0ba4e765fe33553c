/*
 * front - a node's RPC face: who calls, what they may, and each method's way through the node.
 *
 * Launch and Cancel run a launch machine each (node/placement/core/launch.h), Destroy is one owner
 * call, reads ask the slices' owners, Watch is fed from the streams at every turn; the Slice
 * service speaks for the slice that is hosted here. All of it on the loop's thread; what the
 * pollers hand over comes through the mailbox. Shell.
 */
#ifndef FLY_NODE_SERVER_FRONT_H
#define FLY_NODE_SERVER_FRONT_H

#include <stdbool.h>
#include <stdint.h>

#include "node/auth/core/gate.h"
#include "node/cluster/core/catalog/catalog.h"
#include "node/cluster/core/catalog/peers.h"
#include "node/cluster/keys/store.h"
#include "node/cluster/peers/directory.h"
#include "node/config/config.h"
#include "node/server/platform_hooks.h"
#include "node/slice/host.h"
#include "node/statedir/identity.h"
#include "proto/rpc/server.h"

/* Where the nng and gRPC listeners, and detached waiters, reach the node's own RPC server. */
#define FRONT_INSIDE_URL "inproc://flynode"

struct contacts;
struct etcd;
struct front;
struct front_method;
struct platform_services;
struct shared_gate;

/* A person wants this node to lead a slice, or another one. NULL: it was noted; else why not. */
typedef const char *front_lead(void *user, uint32_t tag, bool here);
struct hosts;
struct links;
struct router;
struct streams;

/* Pointers are borrowed for the front's life. */
struct front_config {
    const struct identity *identity;    /* proves this node to others */
    const struct node_config *settings; /* NULL: this node stores no domains */
    const struct key_view *keys;        /* in force; front_issuer_load follows each change */
    struct key_store *key_store;
    struct contacts *contacts; /* NULL: no other nodes (dev) */
    const char *node_name;
    const char *state; /* its folder; NULL: no history is stored */
    uint32_t roles;    /* of enum node_role */
    uint32_t tag;      /* the slice hosted here; 0: none */
    uint32_t root_tag;
    struct catalog *catalog;
    struct directory *directory;
    struct streams *streams;
    struct router *router;     /* its answers are the front's */
    struct hosts *hosts;       /* what their machines are */
    struct links *links;       /* NULL: no other nodes (dev) */
    const struct seen *seen;   /* which slices were declared lost */
    const struct peers *peers; /* the other nodes that were ever met; needed with `strict` */
    const struct platform_hooks *hooks;
    struct platform_services *platform; /* opaque to the cluster; NULL without a platform */
    /* Whether gossip lacks a stored member that was neither revoked nor forgotten. */
    bool (*misses_members)(void *user);
    bool (*is_missing)(void *user, const struct peers_member *m); /* whether this is one */
    struct etcd *const *etcd; /* the node's, which it opens later; may point to NULL */
    front_lead *lead;
    const struct front_method *(*find_method)(const struct rpc_method *method);
    /* Handles a call again from its start. */
    void (*dispatch)(struct front *f, struct rpc_call *call, struct owner_now now);
    /* A call has failed for now, and may be repeated. True: a peer is stopping or starting, or the
     * logs are moving, so the node has taken the call back, and will handle it again. `slice`: that
     * was unavailable, or 0. rpc_call_user is not NULL for a repeated call. */
    bool (*defer)(void *user, struct rpc_call *call, uint32_t slice);
    void *agent_user;                /* the node: for the hooks, and for handlers in node/loop */
    const char *region;              /* of this host; NULL: it runs no programs */
    struct gate_config gate;         /* copied; its book is the front's own */
    struct shared_gate *shared_gate; /* follows the front's gate */
    uint32_t reads_per_s; /* calls of one person at this edge; 0: any; and so the next one */
    uint32_t changes_per_s;
    bool log_requests; /* a line for each */
    bool strict;       /* users are refused while nobody tells what was revoked */
};

#endif
