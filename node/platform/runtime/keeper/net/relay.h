/*
 * relay - a way into a VM, or out of it: each connection that a listener takes gets another one
 * that leads on, and the kernel moves the bytes between the two. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_RELAY_H
#define FLY_NODE_RUNTIME_KEEPER_NET_RELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "proto/base/status.h"

enum {
    RELAY_MAX = 16000,   /* open connections; further ones are refused */
    RELAY_FDS = 2,       /* that each of them takes */
    RELAY_SPARE = 64,    /* left to the rest of the keeper */
    RELAY_FILES = 65536, /* the limit of open files that two full relays need */
};

struct output;

struct relay {
    struct loop *loop;
    /* Makes the connection that leads on (dial->done), for that of `caller`. */
    void (*dial)(struct relay *relay, struct dial *dial, int caller);
    struct output *output; /* for refusals */
    bool outgoing;         /* the callers are in the VM */
    const char *app;       /* not NULL: LAN_LIMIT_FILE applies to the listener, as for this app */

    struct loop_watch listener;
    uint32_t count;
    uint32_t max;
    struct fly_list links;
    int pipe[2];              /* shared by all connections, and empty between their turns */
    uint32_t dialling;        /* recently accepted connections that do not lead on yet */
    struct loop_timer resume; /* of accepting */
    uint64_t refused;
    int64_t quiet_until_ms; /* no refusal is logged before */
};

/* The members before `listener` are set, the others zero. `files`: how many descriptors it may
 * have. */
void relay_init(struct relay *relay, uint32_t files);
/* Takes over a socket that listens. False: no memory. */
bool relay_serve(struct relay *relay, int fd);
/* Takes over two sockets that are connected already, and moves the bytes between them. */
void relay_join(struct relay *relay, int caller, int callee);
/* No new connections; those that are there go on. */
void relay_shut(struct relay *relay);
/* UNAVAILABLE: the port is taken, in words. One that listens already goes on. */
enum fly_status relay_listen(struct relay *relay, const char *address, uint16_t port,
                             struct fly_error *error);
/* What every connection between programs gets: no piece waits for the next, and who vanishes is
 * noticed. */
void relay_prepare(int fd);
/* Closed, it will look broken to the other side, and not ended. */
void relay_spoil(int fd);
/* The VM has ended. Hands what it wrote to the kernel, which delivers it even after the keeper's
 * exit, then does relay_close(). Never waits for a peer outside the VM. */
void relay_finish(struct relay *relay);
/* Refuses new connections and cuts those that are there. */
void relay_close(struct relay *relay);

#endif
