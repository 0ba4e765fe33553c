/*
 * listener - what the files of node/platform/net/ports share: ports.c keeps the set of listeners,
 * listen.c opens their sockets, route.c chooses replicas, and tcp.c and udp.c pass clients on.
 * sockets.c keeps the listeners for the proxy.
 */
#ifndef FLY_NODE_NET_PORTS_LISTENER_H
#define FLY_NODE_NET_PORTS_LISTENER_H

#include <netinet/in.h>

#include "node/cluster/peers/ends.h"
#include "node/platform/net/ports/ports.h"
#include "node/platform/net/proxy/targets.h"
#include "node/platform/runtime/keeper/net/source.h"
#include "proto/base/list.h"

/* One claim of one app, or one target of its domains. */
struct service {
    const struct ports_config *config;
    struct app_claim claim;
    char name[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    struct proxy_target target; /* all zero for a claim */
};

struct listener {
    struct service service;
    struct ends ends;
    struct end end;           /* closed: see `error` */
    struct end floating;      /* open only if `end` cannot cover all addresses */
    int error;                /* the errno of the last attempt to listen */
    bool paused;              /* it ran out of descriptors, and waits for the next tick */
    uint32_t turn;            /* TCP: counts clients */
    uint32_t reported;        /* the value of `turn` at the last ports_take_connections */
    struct fly_list channels; /* UDP: streams to replicas */
    int64_t *retry_ms;        /* the time of that tick */
    struct sockets *sockets;  /* NULL for a claim */
};

/* A bound, non-blocking socket. -1: errno. *floating is a second one if the first does not cover
 * the floating address, and otherwise -1. */
int listen_bind(const struct ports_config *config, struct app_claim claim, int *floating);
/* Whether one of this process's first sockets, which it opened at its start, has the port. */
bool listen_is_own(struct app_claim claim);
/* One of the addresses that listen_bind covers and that is outside LAN_RANGES; "": none. */
void listen_public_address(const struct ports_config *config, char out[static INET6_ADDRSTRLEN]);

struct route {
    uint64_t vm;
    uint16_t port; /* in the VM */
};
/* Both choose a healthy replica, and avoid hosts that seem to be down. False: there is none. */
/* Replicas take turns, unless their process is sticky. Those in `tried` are left out. */
bool route_in_turn(const struct service *service, uint32_t turn, const union ip_address *client,
                   const uint64_t *tried, size_t tried_count, struct route *out);
/* One hash keeps its replica for as long as that replica is healthy and no other is added. */
bool route_by_hash(const struct service *service, uint64_t hash, struct route *out);

/* The Unix sockets through which the proxy reaches the replicas that the router does not serve.
 * Starts as all zero. */
struct sockets {
    struct listener **listeners;
    size_t count;
    uint64_t version; /* of the targets that `listeners` follow */
    bool accepts;
    int64_t retry_ms;
    struct listener *probe; /* at PROXY_TARGETS_PROBE; NULL: there has been no target */
    bool stopped;
    struct client *waiting; /* for a node on the way to a replica, until the next tick */
};
/* A listening socket in the proxy's directory, in place of any file of that name. -1: errno. */
int sockets_listen(int dir, const char *name);
void sockets_tick(struct sockets *s, const struct ports_config *config, bool accepts,
                  int64_t now_ms);
int64_t sockets_deadline(const struct sockets *s, const struct ports_config *config);
void sockets_stop(struct sockets *s);

/* One of the listener's sockets is readable. */
void tcp_accept(struct listener *listener, const struct end *end);
/* Takes over a connection of the proxy, and hands it to a replica, which sees `address`. */
void tcp_hand_over(const struct service *service, uint32_t turn, union ip_address address, int fd);
/* Makes the next attempt for each waiting client, or refuses it if the sockets have stopped. */
void tcp_resume(struct sockets *s);
void udp_receive(struct listener *listener, const struct end *end);
void udp_close_channels(struct listener *listener);

#endif
