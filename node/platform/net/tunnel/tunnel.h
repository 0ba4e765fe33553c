/*
 * tunnel - connections between VMs: what the keepers here ask for
 * (node/platform/runtime/keeper/private_net/link_wire.h), what other nodes ask for theirs, and the
 * clients of published ports.
 *
 * The keeper of the VM that is meant makes the connection, in that VM's network. If both VMs are on
 * this host, the keeper that asked gets it, and lives on without the node. Otherwise the two nodes
 * carry the bytes, in a stream of Slice.Dial. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_TUNNEL_TUNNEL_H
#define FLY_NODE_NET_TUNNEL_TUNNEL_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "fly/v1/apps.pb-c.h"
#include "node/cluster/peers/links.h"
#include "node/platform/net/proxy/registry.h"
#include "node/platform/runtime/keeper/net/source.h"
#include "node/slice/host.h"
#include "proto/rpc/server.h"

enum { TUNNELS_MAX = LINK_BULK_CALLS_MAX }; /* to and from other hosts, or on their way */

/* In every ticket of theirs, and in none of execs. */
#define TUNNEL_TICKET (UINT64_C(1) << 62)

struct tunnels;

/* Pointers are borrowed for their life. */
struct tunnels_config {
    uv_loop_t *loop;
    struct links *links; /* NULL: no other nodes (dev) */
    const struct directory *directory;
    const struct registry *registry;
    struct host *const *host; /* of the slice here, NULL while there is none; and its tag */
    uint32_t tag;
    /* Any thread: has tunnels_turn called soon, on the loop's. */
    void (*ring)(void *user);
    /* Has a connection to the VM's keeper opened: tunnels_opened. False: too many are. */
    bool (*open)(void *user, uint64_t vm, uint64_t ticket);
    /* NULL: this node has no record of the app. */
    const Fly__V1__App *(*app)(void *user, const char *owner, const char *name);
    /* NULL: `index` is past the last record. */
    const Fly__V1__App *(*app_at)(void *user, size_t index);
    /* Whether a domain leads to this port of the process with the process_key. May be NULL. */
    bool (*has_route)(void *user, const Fly__V1__App *app, uint32_t key, uint32_t port);
    /* Takes over a Slice.Dial of a peer about the packets of routed replicas. */
    void (*packets)(void *user, struct rpc_call *call, struct fly_bytes key);
    void *user;
};

/* A client of a published port. For TCP the descriptor is the client's socket, or the proxy's.
 * For UDP it is a stream socket with frames
 * (node/platform/runtime/keeper/net/datagram.h). */
struct tunnel_entry {
    uint64_t vm;
    const char *subject; /* the VM's owner; borrowed during the call */
    uint16_t port;
    bool udp;
    union ip_address client; /* TCP: what the program sees; a result of source_shown() */
    /* Called once, perhaps at once. On failure it gets the unread descriptor back; otherwise -1. */
    void (*done)(void *user, uint64_t context, int fd, const struct fly_error *error);
    void *user;
    uint64_t context;
};

struct tunnels *tunnels_create(const struct tunnels_config *config);
/* Cuts them all. Their handles close in the loop's next turns. */
void tunnels_stop(struct tunnels *all);
/* After those turns. NULL is fine. */
void tunnels_destroy(struct tunnels *all);
void tunnels_turn(struct tunnels *all);
/* In each turn of the loop: frees what has ended or expired. */
void tunnels_tick(struct tunnels *all, int64_t now_ms);
int64_t tunnels_deadline(const struct tunnels *all);

/* A keeper here has something to ask: takes its connection. */
void tunnels_ask(struct tunnels *all, int fd);
/* Connects `fd` to a port of a VM on any host, for a published port, and takes `fd` over. */
void tunnels_carry(struct tunnels *all, const struct tunnel_entry *entry, int fd);
/* Takes a Slice.Dial over. A caller that is not a peer has no VMs, and reaches only the ports that
 * edges serve. A stream without a message checks the path (node/platform/net/ports/paths.h), and
 * succeeds.
 */
void tunnels_serve(struct tunnels *all, struct rpc_call *call, bool from_peer);
/* Takes the connection to a keeper; -1: there is none, `error` says why. */
void tunnels_opened(struct tunnels *all, uint64_t ticket, int fd, const struct fly_error *error);

#endif
