/*
 * inside - the VM's network from outside: sockets made in its namespace reach what listens on its
 * own 127.0.0.1 or ::1, without bridges or firewall rules. Shell.
 */
#ifndef FLY_KEEPER_INSIDE_H
#define FLY_KEEPER_INSIDE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "node/keeper/base/gate.h"
#include "node/keeper/base/loop.h"
#include "node/keeper/net/source.h"

enum {
    DIAL_LIMIT_MS = 5000,
    DIAL_CALLER_LIMIT_MS = 30000, /* a busy program's backlog may be full for a while */
};

struct inside {
    int home;          /* the keeper's namespace */
    int vm;            /* -1: the VM has none now */
    bool ipv6;         /* replies from ::1 are routed (source.h) */
    struct gate *gate; /* callers pass it; may be NULL */
};

/* Without a VM yet. False: errno. */
bool inside_init(struct inside *inside);
/* The namespace of this process, with its loopback brought up and routed. False: errno. */
bool inside_enter(struct inside *inside, pid_t pid);
void inside_forget(struct inside *inside);

/* A TCP socket or another one of IPv4, which belongs to the VM's network for ever; it does not
 * wait. -1: errno. */
int inside_socket(const struct inside *inside, int type);

/* The lowest port above `after` on which the VM's own programs listen for IPv4; 0: there is none.
 */
uint16_t inside_next_port(const struct inside *inside, uint16_t after);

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
    struct gate_wait wait;
    int attempts; /* one for each address family */
    /* links.c's: */
    void *user;
    int which;        /* of the VM's links */
    int64_t until_ms; /* then it gives up */
};

/* To a port on the VM's loopback, from localhost: only for the keeper's own health checks. `dial`
 * is all zero but for `done`, which may be called at once. */
void dial_start(struct dial *dial, struct loop *loop, const struct inside *inside, uint16_t port);
/* The same from the address of the peer of the socket `caller`; -1: from the gateway address. It
 * first waits at the gate. Port 0 means the port on which the program serves. */
void dial_for_caller(struct dial *dial, struct loop *loop, const struct inside *inside,
                     uint16_t port, int caller);
/* Forgets it; `done` is not called. One that has ended is fine. */
void dial_drop(struct dial *dial);

#endif
