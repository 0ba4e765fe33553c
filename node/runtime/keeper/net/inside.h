/*
 * inside - the VM's network from outside: sockets made in its namespace reach what listens on its
 * own 127.0.0.1 or ::1, without bridges or firewall rules. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_INSIDE_H
#define FLY_NODE_RUNTIME_KEEPER_NET_INSIDE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "node/runtime/keeper/base/gate.h"
#include "node/runtime/keeper/base/loop.h"
#include "node/runtime/keeper/net/source.h"

enum {
    DIAL_LIMIT_MS = 5000,
    DIAL_CALLER_LIMIT_MS = 30000, /* a busy program's backlog may be full for a while */
};

struct inside {
    int home;          /* the keeper's namespace */
    int vm;            /* -1: the VM has none now */
    bool ipv6;         /* replies from ::1 are routed (routes.h) */
    bool on_host;      /* the VM uses the host's network, which must stay as it is */
    struct gate *gate; /* that callers pass; or NULL */
};

/* Without a VM yet. False: errno. */
bool inside_init(struct inside *inside, bool on_host);
/* The namespace of this process, with its loopback brought up and routed. False: errno. */
bool inside_enter(struct inside *inside, pid_t pid);
void inside_forget(struct inside *inside);

/* A non-blocking socket that belongs to the VM's present network for ever. -1: errno. */
int inside_socket(const struct inside *inside, int family, int type, int protocol);
/* The same for routes.h. */
int inside_netlink(const struct inside *inside);

/* The lowest port above `after` on which the VM's own programs listen for IPv4; 0: there is none.
 */
uint16_t inside_next_port(const struct inside *inside, uint16_t after);

/* link_ask.c's part of a dial. */
struct dial_ask {
    struct link_asker *asker;
    int kind;
    int index; /* of the name, for a connection */
    const char *name;
    int stream;  /* borrowed; -1: none */
    bool direct; /* the request went to another keeper, not to the node */
    int64_t since_ms;
};

/* One connection that is being made. */
struct dial {
    struct loop *loop;
    struct loop_watch watch;
    struct loop_timer timer;
    /* Once: `fd` is the caller's, non-blocking; -1: `error` (errno) says why. */
    void (*done)(struct dial *dial, int fd, int error);
    int limit_ms; /* optional; 0: DIAL_LIMIT_MS or DIAL_CALLER_LIMIT_MS */
    /* inside.c's: */
    const struct inside *inside;
    uint16_t port;
    bool outside; /* it connects from `source` */
    union ip_address source;
    int attempts; /* one for each address family */
    struct gate_wait wait;
    struct dial_ask ask;
};

/* To a port on the VM's loopback, from localhost: only for the keeper's own health checks. `dial`
 * is all zero but for `done`, which may be called at once. */
void dial_start(struct dial *dial, struct loop *loop, const struct inside *inside, uint16_t port);
/* The same for a caller, from its address (source.h), as soon as the gate lets it in. Port 0 means
 * the gate's port. */
void dial_from(struct dial *dial, struct loop *loop, const struct inside *inside, uint16_t port,
               const union ip_address *source);
/* From the peer of the socket `caller`; -1: from the gateway address. */
void dial_for_caller(struct dial *dial, struct loop *loop, const struct inside *inside,
                     uint16_t port, int caller);
/* Forgets it; `done` is not called. One that has ended is fine. */
void dial_drop(struct dial *dial);

#endif
