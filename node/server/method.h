/*
 * method - one table row declares an RPC method: who may call it, where it runs, and its handler.
 *
 * Each subject keeps its table beside its handlers, and its feature (feature.h) lists the tables. A
 * table ends with a row whose method is NULL. The node refuses a method that has no row.
 */
#ifndef FLY_NODE_SERVER_METHOD_H
#define FLY_NODE_SERVER_METHOD_H

#include "node/cluster/peers/peer.h"
#include "node/slice/core/leader/owner.h"
#include "proto/rpc/server.h"

struct front;

/* A call that passed the checks of its row. The struct is valid until the handler returns. */
struct front_request {
    struct rpc_call *call;
    const void *message; /* the request; ROUTE_LOCAL_VM: its field `request`, if it has one */
    const struct gate_peer *user; /* verified on this node; all zero if there is no user */
    const char *token;            /* the user's token; NULL if this node has only its hash */
    uint64_t vm;                  /* set by the three VM routes */
    struct rpc_reply *first;      /* the first message of a client's stream, once it is read */
    struct owner_now now;
};

/* Answers the call, now or later. */
typedef void front_handler(struct front *f, const struct front_request *in);

enum front_route {
    /* The node that receives the call runs the handler. */
    ROUTE_ANY_NODE,
    /* Only an edge runs the handler. */
    ROUTE_EDGE,
    /* The edge first resolves the request's field `vm` and checks that the user owns the VM. */
    ROUTE_VM,
    /* Like ROUTE_VM, but the edge calls `remote` if the VM is on another host. */
    ROUTE_VM_HOST,
    /* An edge asks about this node's slice. The node checks `slice` and `token_hash`. */
    ROUTE_LOCAL_SLICE,
    /* Like ROUTE_LOCAL_SLICE, and the node checks that the user owns `vm`. */
    ROUTE_LOCAL_VM,
    /* An edge without issuer.key forwards the call to a node that has the key. */
    ROUTE_ISSUER,
    /* An edge without an admission key forwards the call to a node that has one. */
    ROUTE_ADMITTER,
};

struct front_method {
    const struct rpc_method *method;
    uint32_t scope;      /* a user needs one of these scopes; 0: users may not call */
    uint32_t roles;      /* a node needs one of these roles; 0: nodes may not call */
    uint32_t user_scope; /* ROUTE_LOCAL_*: the scopes of the user for whom the edge calls */
    /* Whether the scope admin suffices for this request, although `scope` lacks it. */
    bool (*admin_may)(const void *request);
    enum front_route route;
    const struct rpc_method *remote;
    front_handler *handle; /* NULL: the RPC layer answers */
    /* Receives the slice owner's answer for a call that waits in front.directs. */
    void (*answer)(struct front *f, struct rpc_call *call, const struct owner_answer *answer,
                   struct owner_now now);
    front_handler *cancel;   /* streams: the caller has left */
    front_handler *writable; /* streams: the caller can receive again */
    bool destroyed_too; /* VM routes: the handler also gets destroyed VMs, and checks their owner */
    bool open;          /* anybody may call */
    bool known;         /* every authenticated user or node may call */
    bool collaborators; /* the VM routes also admit collaborators of the VM's app */
    bool early;         /* an edge serves the method before it knows the cluster */
    bool unmetered;     /* exempt from a user's rate limit */
    bool while_stopping; /* served during shutdown */
};

/* Checks whether `peer` (NULL: anonymous) may call the method. On UNAUTHENTICATED or
 * PERMISSION_DENIED, `refusal` has the reason. */
enum fly_status method_permits(struct gate *gate, const struct peer *peer,
                               const struct front_method *row, int64_t wall_ms,
                               struct gate_refusal *refusal);
/* The same for the RPC layer's own services: only `open` and `known` rows pass. Any thread. */
enum fly_status method_permits_builtin(const struct peer *peer, const struct front_method *row,
                                       int64_t wall_ms, struct gate_refusal *refusal);

#endif
