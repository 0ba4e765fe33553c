/*
 * inside - the VM's network from outside: sockets made in its namespace reach what listens on its
 * own 127.0.0.1 or ::1, without bridges or firewall rules. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_INSIDE_H
#define FLY_NODE_RUNTIME_KEEPER_NET_INSIDE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "node/platform/runtime/keeper/base/gate.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/net/source.h"

struct inbound;

enum {
    DIAL_LIMIT_MS = 5000,
    DIAL_CALLER_LIMIT_MS = 30000, /* a busy program's backlog may be full for a while */
};

struct inside {
    int home;               /* the keeper's namespace */
    int vm;                 /* -1: the VM has none now */
    bool ipv6;              /* replies from ::1 are routed (routes.h) */
    bool on_host;           /* the network is the host's or another VM's, and must stay as it is */
    struct gate *gate;      /* that callers pass; or NULL */
    uint32_t address;       /* of eth0, in host byte order; 0: the VM has none */
    bool private_localhost; /* callers do not reach what listens only on localhost */
    /* The program may still trust this address as its proxy's, so no caller is shown with it. */
    union ip_address former_host;
    /* Whether the program may begin to listen soon; or NULL. */
    bool (*starting)(const struct inbound *inbound);
    const struct inbound *inbound;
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

/* The number after `key`, and after `skip` other numbers, in the last such line of a table in the
 * VM's /proc/net. False: the table cannot be read. */
bool inside_counter(const struct inside *inside, const char *table, const char *key, int skip,
                    uint64_t *out);

enum { INSIDE_TARGETS_MAX = 3 };
/* The addresses at which a program may listen for a client of this family, in the order to try
 * them. Returns their number. */
int inside_targets(const struct inside *inside, int family, uint16_t port,
                   union ip_address out[static INSIDE_TARGETS_MAX]);
/* The source that a VM of the same owner appears to have, if keepers relay its connection. */
union ip_address inside_neighbor(const struct inside *inside);

/* link_ask.c's part of a dial. */
struct dial_ask {
    struct link_asker *asker;
    int kind;
    int index; /* of the name, for a connection */
    const char *name;
    char *found; /* for a reverse look-up */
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
    bool patient; /* optional: a refusal does not count while the program is starting */
    /* inside.c's: */
    int64_t since_ms;
    const struct inside *inside;
    uint16_t port;
    bool outside; /* it connects from `source` */
    union ip_address source;
    int attempts; /* how many of inside_targets() were tried */
    struct gate_wait wait;
    struct dial_ask ask;
};

/* To a port of the VM, from the VM itself: only for the keeper's own health checks. `dial`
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
