/*
 * drain - lets requests and scheduled runs finish before a program gets its stop signal. life.h
 * limits the wait to the stop timeout. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_DRAIN_H
#define FLY_NODE_RUNTIME_KEEPER_DRAIN_H

#include "node/platform/runtime/keeper/ctl.h"
#include "node/platform/runtime/keeper/net/ethernet.h"
#include "node/platform/runtime/keeper/net/relay.h"
#include "node/platform/runtime/keeper/net/upgrades.h"

enum {
    DRAIN_ACCEPT_MS = 1000, /* edges that learn of the stop late can still connect */
    DRAIN_IDLE_MS = 30000,  /* a quiet connection of the proxy may be a paused response */
    DRAIN_STREAM_MS = 1000, /* for a response that has begun, while a successor waits */
    /* A restart follows that of another replica at once. For this long, the node may not know yet
     * that the other one serves again. */
    DRAIN_NEWS_MS = 750,
    /* Routers learn of the stop late too. A replica that they have reached waits until no
     * connection has arrived for the first time, and at most for the second. */
    DRAIN_ROUTED_QUIET_MS = 250,
    DRAIN_ROUTED_MS = 5000,
};

struct drain {
    struct relay *relay; /* of the host port */
    struct ethernet *ethernet;
    struct ctl *ctl;
    void (*done)(struct drain *drain);

    struct upgrades upgrades;
    bool awaited; /* a successor cannot start until the program has exited. The keeper sets it */
    bool skips_requests;
    struct loop_timer poll;
    int64_t since_ms;
    bool unannounced;
    bool routed;
    uint64_t accepted;   /* the VM's count of connections */
    int64_t accepted_ms; /* when it last changed, after the drain began */
};

/* The program has started, or has exited. */
void drain_open(struct drain *drain);
void drain_close(struct drain *drain);
/* Sends scheduled runs their stop signal. Calls `done` later, once. `unannounced`: edges do not
 * know of the stop yet. */
void drain_start(struct drain *drain, bool unannounced);
/* Refuses new connections at the host port and from the proxy, which retries on another replica. */
void drain_refuse(struct drain *drain);
/* The drain in progress waits only for scheduled runs from now on. */
void drain_skip_requests(struct drain *drain);
/* `done` is not called. Does nothing if no drain is in progress. */
void drain_cancel(struct drain *drain);

#endif
