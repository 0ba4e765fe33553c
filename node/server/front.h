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
#include "node/cluster/peers/log_page.h"
#include "node/net/proxy/ingress.h"
#include "node/runtime/agent/agent.h"
#include "node/slice/host.h"
#include "node/statedir/identity.h"
#include "proto/rpc/server.h"

struct cron_runs;
struct ports;
struct etcd;
struct execs;
struct fetch;
struct front;
struct front_method;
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
    const char *node_name;
    const char *state; /* its folder; NULL: no history is stored */
    uint32_t roles;    /* of enum node_role */
    uint32_t tag;      /* the slice hosted here; 0: none */
    uint32_t root_tag;
    struct catalog *catalog;
    struct directory *directory;
    struct streams *streams;
    struct router *router;           /* its answers are the front's */
    struct hosts *hosts;             /* what their machines are */
    const struct ingress *ingress;   /* NULL: VMs are not reached by name here */
    struct private_network *network; /* NULL: this node runs no programs */
    struct ports *ports;             /* NULL: this node is not an edge */
    struct links *links;             /* NULL: no other nodes (dev) */
    const struct seen *seen;         /* which slices were declared lost */
    const struct peers *peers;       /* the other nodes that were ever met; needed with `strict` */
    struct log_pages *logs;          /* of what runs here; NULL: nothing does */
    struct execs *execs;
    struct cron_runs *cron_runs;
    const struct names *names;       /* of all VMs in which something runs */
    const struct registry *registry; /* that fills `names` */
    /* Takes a part of a folder for this machine, to be told to front_uploaded. False: not now.
     * NULL: nothing runs here. */
    bool (*upload)(void *user, const struct agent_upload *part, uint64_t ticket);
    struct fetch *fetch; /* layers of images for this machine; NULL: nothing runs here */
    /* What variables of programs here are sealed for; zero: nothing runs here now. Borrowed until
     * the next call. */
    const uint8_t *(*env_key)(void *user);
    /* The machine that runs programs here, and its architecture; NULL: the agent is not ready, or
     * the disk has failed. */
    const char *(*host_machine)(void *user, const char **arch);
    /* Whether gossip lacks a stored member that was neither revoked nor forgotten. */
    bool (*misses_members)(void *user);
    const bool *disk_failed;  /* the node's verdict, which changes */
    struct etcd *const *etcd; /* the node's, which it opens later; may point to NULL */
    front_lead *lead;
    const struct front_method *(*find_method)(const struct rpc_method *method);
    /* Handles a call again from its start. */
    void (*dispatch)(struct front *f, struct rpc_call *call, struct owner_now now);
    void *agent_user;                /* the node: for the hooks, and for handlers in node/loop */
    const char *region;              /* of the machine that it runs on; NULL: none */
    struct gate_config gate;         /* copied; its book is the front's own */
    struct shared_gate *shared_gate; /* follows the front's gate */
    uint32_t reads_per_s; /* calls of one person at this edge; 0: any; and so the next one */
    uint32_t changes_per_s;
    bool log_requests; /* a line for each */
    bool strict;       /* users are refused while nobody tells what was revoked */
};

#endif
