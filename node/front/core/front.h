/*
 * front - a node's RPC face: who calls, what they may, and each method's way through the node.
 *
 * Launch and Cancel run a launch machine each (node/edge/launch.h), Destroy is one owner call,
 * reads ask the slices' owners, Watch is fed from the streams at every turn; the Slice service
 * speaks for the slice that is hosted here. All of it on the loop's thread; what the pollers hand
 * over comes through the mailbox. Shell.
 */
#ifndef FLY_NODE_FRONT_H
#define FLY_NODE_FRONT_H

#include <stdbool.h>
#include <stdint.h>

#include "node/agent/agent.h"
#include "node/catalog/catalog.h"
#include "node/catalog/peers.h"
#include "node/edge/gate.h"
#include "node/folder/identity.h"
#include "node/host/host.h"
#include "node/links/directory.h"
#include "node/links/log_page.h"
#include "node/names/ingress.h"
#include "proto/rpc/server.h"

struct cron_runs;
struct execs;
struct fetch;
struct front;

/* A person wants this node to lead a slice, or another one. NULL: it was noted; else why not. */
typedef const char *front_lead(void *user, uint32_t tag, bool here);
struct hosts;
struct links;
struct router;
struct streams;

/* Pointers are borrowed for the front's life. */
struct front_config {
    const struct identity *identity; /* proves this node to others */
    const char *node_name;
    const char *state; /* its folder; NULL: no history is stored */
    uint32_t roles;    /* of enum node_role */
    uint32_t tag;      /* the slice hosted here; 0: none */
    uint32_t root_tag;
    struct catalog *catalog;
    struct directory *directory;
    struct streams *streams;
    struct router *router;         /* its answers are the front's */
    struct hosts *hosts;           /* what their machines are */
    const struct ingress *ingress; /* NULL: VMs are not reached by name here */
    struct links *links;           /* NULL: no other nodes (dev) */
    const struct seen *seen;       /* which slices were declared lost */
    const struct peers *peers;     /* the other nodes that were ever met; needed with `strict` */
    struct log_pages *logs;        /* of what runs here; NULL: nothing does */
    struct execs *execs;
    struct cron_runs *cron_runs;
    const struct names *names; /* of all VMs in which something runs */
    /* Takes a part of a folder for this machine, to be told to front_uploaded. False: not now.
     * NULL: nothing runs here. */
    bool (*upload)(void *user, const struct agent_upload *part, uint64_t ticket);
    struct fetch *fetch; /* layers of images for this machine; NULL: nothing runs here */
    /* What variables of programs here are sealed for; zero: nothing runs here now. Borrowed until
     * the next call. */
    const uint8_t *(*env_key)(void *user);
    front_lead *lead;
    void *agent_user;        /* of these three */
    const char *region;      /* of the machine that it runs on; NULL: none */
    struct gate_config gate; /* copied; its book is the front's own */
    uint32_t reads_per_s;    /* calls of one person at this edge; 0: any; and so the next one */
    uint32_t changes_per_s;
    bool log_requests; /* a line for each */
    bool strict;       /* users are refused while nobody tells what was revoked */
};

struct front *front_create(const struct front_config *config);
/* FLY_CHECKs that it is idle. NULL is fine. */
void front_destroy(struct front *f);
/* The host outlives the front's last call; NULL: it is gone. */
void front_attach(struct front *f, struct host *host);

void front_hello(struct front *f, struct rpc_hello *hello, struct owner_now now);
/* Whether the caller may call this, and the node still takes calls; else it is refused here. */
bool front_admits(struct front *f, struct rpc_call *call, struct owner_now now);
/* Takes a call that was admitted: answers it now or later. */
void front_call(struct front *f, struct rpc_call *call, struct owner_now now);
void front_cancel(struct front *f, struct rpc_call *call);
void front_writable(struct front *f, struct rpc_call *call);
/* What became of a part. */
void front_uploaded(struct front *f, uint64_t ticket, const struct agent_told *told);
void front_peer_gone(struct front *f, void *peer);

/* Launches whose time has come; watchers that can be told something. */
void front_turn(struct front *f, struct owner_now now);
int64_t front_deadline(const struct front *f);
/* The cluster is known here, as far as it can be: until then users are told to try again, or what
 * this node does not know of yet would be told not to be there. */
void front_open(struct front *f);
/* A node of a version below `software` (as gossip tells it) that is part of the cluster; NULL: all
 * are as new. */
const struct gossip_member *front_older_than(const struct front *f, uint32_t software);
/* HTTP for what watches the node, at "ADDRESS:PORT" or "off", until front_unwatch_node; the server
 * is there that long. UNAVAILABLE: the address is taken. */
enum fly_status front_watch_node(struct front *f, const char *address, struct rpc_server *server,
                                 struct fly_error *error);
void front_unwatch_node(struct front *f);
/* Any thread: a call of the node's server is over. */
void front_ended(struct front *f, const struct rpc_call *call, enum fly_status status,
                 int64_t taken_us);
/* Whether a person cordoned this machine of the slice here: then it is not uncordoned because the
 * inventory has it open. */
bool front_cordoned(const struct front *f, const char *machine);
/* Another number whenever admins may have changed what the catalog says of regions. */
uint64_t front_regions_version(const struct front *f);
/* Refuses new calls and ends the watchers; launches under way may go on. */
void front_stop(struct front *f);
/* Answers everything that is left: launches UNKNOWN or NOT_DONE as they stand. */
void front_abandon(struct front *f, struct owner_now now);
/* No call is held here any more. */
bool front_idle(const struct front *f);

#endif
