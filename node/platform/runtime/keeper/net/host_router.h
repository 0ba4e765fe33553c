/*
 * host_router - the network namespace that connects a host's replicas. See decision 0045.
 *
 * The agent and each keeper of a routed replica hold a descriptor of the namespace, so it lasts as
 * long as any of them and needs no mount. Each holder has a symbolic link to its descriptor in
 * ROUTER_DIRECTORY. Whoever finds no holder creates the namespace, which forwards nothing until the
 * agent has loaded its rules. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_HOST_ROUTER_H
#define FLY_NODE_RUNTIME_KEEPER_NET_HOST_ROUTER_H

#include <stdbool.h>
#include <stdint.h>

#define ROUTER_DIRECTORY "network" /* in the agent's state directory */

/* The router's devices. */
#define ROUTER_HOSTS "hosts" /* for the rest of the subnet; the carrier takes these packets */
#define ROUTER_HOSTS_DOWN "hosts-down" /* takes its place while nobody has it, and drops all */
#define ROUTER_NAMES                                                                               \
    "hosts-names" /* for the addresses of names; exists while the rules are kept current */
#define ROUTER_UPLINK "uplink"    /* to the host, for NAT */
#define ROUTER_PROXY "proxy"      /* from the host's HAProxy (proxy_path.h) */
#define ROUTER_REPLICA_PREFIX "v" /* the other end of a replica's eth0 */
#define ROUTER_WAKE_PREFIX "w"    /* wake.h */

/* The agent's decision about outbound traffic is one of these notes. */
#define ROUTER_NOTE_NAT "nat"
#define ROUTER_NOTE_SLIRP "slirp"
/* A symbolic link to the name of the host's end of the uplink. It outlasts a reboot, so keepers
 * know that a decision will come. */
#define ROUTER_UPLINK_LINK "uplink"

/* The bits of a device's group. */
enum {
    ROUTER_OUTBOUND_GROUP = 1, /* its replica may use the uplink, before any plan */
    ROUTER_CLOSED_GROUP = 2,   /* its replica takes no new connections of the proxy */
};

enum {
    ROUTER_PROBE_PORT = 7, /* node/platform/runtime/agent/network/nat_probe.h */
    ROUTER_WAKE_MARK = 1,  /* packets that count as use of a replica that may sleep */
    ROUTER_WAKE_TABLE = 1,
    ROUTER_ID_SIZE = 96,
};

struct host_router {
    int fd; /* -1: closed */
    int home;
    int directory;
    const char *holder;
    char id[ROUTER_ID_SIZE]; /* tells this namespace from an earlier one */
};

/* `holder` is borrowed, and is unique on the host. False: errno, and the router is closed. */
bool host_router_open(struct host_router *router, const char *directory, const char *holder);
/* One that is closed is fine. */
void host_router_close(struct host_router *router);
/* Moves the calling thread into the namespace, until host_router_leave. False: errno. */
bool host_router_enter(const struct host_router *router);
/* Keeps errno. */
void host_router_leave(const struct host_router *router);
/* A non-blocking socket in the namespace; -1: errno. */
int host_router_socket(const struct host_router *router, int family, int type, int protocol);

/* Creates ROUTER_HOSTS, which lasts as long as the descriptor. -1: errno. */
int host_router_add_hosts(const struct host_router *router);
/* The same for ROUTER_NAMES, which no packet reaches. */
int host_router_add_names(const struct host_router *router);

/* Notes in ROUTER_DIRECTORY that count only for this namespace. They need no free disk block. */
bool host_router_note(const struct host_router *router, const char *name);
bool host_router_has_note(const struct host_router *router, const char *name);
void host_router_drop_note(const struct host_router *router, const char *name);
/* A socket that gets a datagram for each host_router_announce; -1: errno. */
int host_router_listen(const struct host_router *router);
/* Tells the listeners that a note has changed. */
void host_router_announce(const struct host_router *router);
/* Whether another holder may keep the namespace alive. */
bool host_router_is_shared(const struct host_router *router);

#endif
