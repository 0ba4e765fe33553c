/* tunnel_parts - what the files tunnel*.c share. */
#ifndef FLY_NODE_NET_TUNNEL_TUNNEL_PARTS_H
#define FLY_NODE_NET_TUNNEL_TUNNEL_PARTS_H

#include <jansson.h>
#include <netinet/in.h>

#include "node/cluster/peers/bells.h"
#include "node/cluster/peers/pump.h"
#include "node/platform/net/tunnel/spares.h"
#include "node/platform/net/tunnel/where.h"
#include "proto/base/list.h"

enum which { ASKER, KEEPER, SOCKET, ENDS };

struct tunnel {
    bool starting; /* it fails because the program is starting */
    struct fly_list link;
    struct tunnels *all;
    struct bell *bell;
    uint64_t id;
    struct ends ends;
    struct end end[ENDS]; /* the keeper here that asks; the one that is asked; bytes */
    /* The other node: whose VM asks, or which has the VM. */
    struct rpc_call *call;
    struct links_stream there;
    char node[FLY_NAME_SIZE]; /* its name, if it has the VM */
    uint32_t port;
    uint64_t vm;
    bool udp;
    bool published;
    bool from_peer;                /* of `call` */
    char client[INET6_ADDRSTRLEN]; /* of a published TCP port on another host; or "" */
    int carried;                   /* the socket that came with the request; -1: none */
    struct tunnel_entry entry;     /* its `done` is NULL unless a published port waits for it */
    bool stranger;                 /* who asks is not the user whose VM it is */
    bool asked;                    /* what is wanted is known */
    uint32_t granted;
    struct pump *pump; /* NULL: it does not stand yet */
};

struct tunnels {
    struct tunnels_config config;
    struct fly_list live;
    struct fly_list ended;
    uint32_t count; /* of those that live */
    bool stopped;
    uint64_t next_id;
    struct spares spares;
    struct bells bells;
    struct bell bell_memory[TUNNELS_MAX];
};

/* tunnel_life.c. After a tunnel has finished or failed, the next turn frees it. */
void tunnel_finish(struct tunnel *t);
/* UNAVAILABLE: who wants it may try again. */
void tunnel_fail(struct tunnel *t, const struct fly_error *error);
__attribute__((format(printf, 3, 4))) void
tunnel_fail_with(struct tunnel *t, enum fly_status status, const char *format, ...);
/* Sends `answer`, which it takes over, to the keeper that asked. `fd`: travels along, or -1. */
void tunnel_answer(struct tunnel *t, json_t *answer, int fd);
/* Tells the keeper or published port that asked that its connection stands. */
void tunnel_confirm(struct tunnel *t, int fd);
/* Takes `fd` over, and moves its bytes to and from the other node. */
void tunnel_begin(struct tunnel *t, int fd);
void tunnel_move(struct tunnel *t);
void tunnel_on_socket(struct end *end);

/* tunnel_reach.c */
void tunnel_reach(struct tunnel *t, const struct tunnel_target *target);
void tunnel_on_keeper(struct end *end);
/* The other node may have answered the first message. */
void tunnel_hear_away(struct tunnel *t);

#endif
