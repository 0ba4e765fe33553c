/*
 * forward - calls from the front to other nodes: one call, a forwarded call, or a fan-out.
 *
 * Everything here runs on the loop's thread.
 */
#ifndef FLY_NODE_SERVER_FORWARD_H
#define FLY_NODE_SERVER_FORWARD_H

#include "node/cluster/peers/links.h"
#include "proto/rpc/server.h"

struct front;

struct remote_call {
    const struct gossip_member *to; /* NULL or this node: nothing is sent */
    const struct rpc_method *method;
    /* A request of another type than the method's is wrapped in the field that has its type. */
    const ProtobufCMessage *request;
    const struct rpc_call *parent; /* passes on its deadline and trace; may be NULL */
    int64_t timeout_ms;
    uint64_t vm;  /* not 0: fills in the fields `vm` and `slice` */
    bool as_user; /* presents the parent's token and fills in the field `token_hash` */
    struct fly_bytes metadata;
    bool bulk; /* as in rpc_call_options */
};

/* The address of a field's value; NULL if the message has no field of this name and type. */
const void *message_field(const ProtobufCMessage *message, const char *name, ProtobufCType type);

/* True: `done` will run once. False: nothing was sent. */
bool front_send(struct front *f, const struct remote_call *remote, links_done *done, void *user,
                uint64_t context);

/* Receives the other node's reply, which is borrowed, while `call` still waits. */
typedef void forward_done(struct front *f, struct rpc_call *call, const struct rpc_reply *reply);
/* Answers the call with the reply. */
forward_done front_relay;
/* Holds `call` while another node answers for its user. Sets `parent` and `as_user`.
 * False: nothing was sent, and the caller must refuse the call. */
bool front_forward(struct front *f, struct rpc_call *call, struct remote_call remote,
                   forward_done *done);
/* Forwards a change to the node of a slice, and relays its answer or says that it is absent. */
void front_forward_to_slice(struct front *f, struct rpc_call *call, uint32_t slice,
                            struct remote_call remote);

/* Concurrent calls with one completion. Embed the struct in the state that collects the replies. */
struct fanout;
typedef void fanout_reply(struct fanout *fan, uint64_t context, const struct rpc_reply *reply);
typedef void fanout_done(struct fanout *fan);
struct fanout {
    struct front *front;
    fanout_reply *reply;
    fanout_done *done; /* may free the struct */
    uint32_t pending;
};

/* The fan-out starts with one hold: release it after the last fanout_send. */
struct fanout fanout_begin(struct front *f, fanout_reply *reply, fanout_done *done);
/* False: nothing was sent, and `reply` will not run for this call. */
bool fanout_send(struct fanout *fan, const struct remote_call *remote, uint64_t context);
/* Delays `done` for local work, until the matching release. */
void fanout_hold(struct fanout *fan);
void fanout_release(struct fanout *fan);

#endif
