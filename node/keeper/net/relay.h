/*
 * relay - a way into a VM, or out of it: each connection that a listener takes gets another one
 * that leads on, and the kernel moves the bytes between the two. Shell.
 */
#ifndef FLY_KEEPER_RELAY_H
#define FLY_KEEPER_RELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "node/keeper/base/loop.h"
#include "node/keeper/net/inside.h"
#include "proto/base/status.h"

enum {
    RELAY_MAX = 1000, /* connections at a time; further ones wait until one of these ends */
    RELAY_FDS = 6,    /* that each of them takes */
    RELAY_SPARE = 64, /* left to the rest of the keeper */
};

struct relay {
    struct loop *loop;
    /* Makes the connection that leads on (dial->done), for that of `caller`. */
    void (*dial)(struct relay *relay, struct dial *dial, int caller);
    struct loop_watch listener;
    uint32_t count;
    uint32_t max;
    struct fly_list links;
};

/* `loop` and `dial` are set. `files`: how many descriptors it may have. */
void relay_init(struct relay *relay, uint32_t files);
/* Takes over a socket that listens. False: no memory. */
bool relay_serve(struct relay *relay, int fd);
/* No new connections; those that are there go on. */
void relay_shut(struct relay *relay);
/* UNAVAILABLE: the port is taken, in words. One that listens already goes on. */
enum fly_status relay_listen(struct relay *relay, const char *address, uint16_t port,
                             struct fly_error *error);
/* What every connection between programs gets: no piece waits for the next, and who vanishes is
 * noticed. */
void relay_prepare(int fd);
/* Whether the other side of a connection, which has said all, still listens. */
bool relay_listens(int fd);
/* Closed, it will look broken to the other side, and not ended. */
void relay_spoil(int fd);
/* Refuses new connections and cuts those that are there. */
void relay_close(struct relay *relay);

#endif
