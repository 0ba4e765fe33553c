/*
 * link_ask - a keeper's requests about its private network (link_wire.h). They go to the node, or
 * to another keeper on this host while the node cannot answer. Failed connections are explained in
 * the VM's log. Shell.
 *
 * Each request is a `struct dial` that is all zero but for `done`; dial_drop() cancels it. `done`
 * may be called at once.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_LINK_ASK_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_LINK_ASK_H

#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/private_net/link_names.h"
#include "node/platform/runtime/keeper/private_net/neighbors.h"

/* The members before `names` are set, and the others are zero. */
struct link_asker {
    struct loop *loop;
    const struct vm *vm;
    struct output *output;

    struct link_names names;
    struct neighbors neighbors;
    int64_t log_period_ms; /* when the current period of the log's rate limit ends */
    int log_lines;
};

/* `index`: of the name. `done` gets the connection. */
void link_ask_tcp(struct link_asker *asker, struct dial *dial, int index, uint16_t port);
/* `stream`: one end of a datagram stream, which the caller closes after `done`. */
void link_ask_udp(struct link_asker *asker, struct dial *dial, int index, uint16_t port,
                  int stream);
/* If the VM may use the name, it is in asker->names when `done` is called. `name` is borrowed until
 * then. */
void link_ask_resolve(struct link_asker *asker, struct dial *dial, const char *name);
/* Finds the name of an address of the private network. `found` has room for DNS_NAME_SIZE bytes.
 * Both are borrowed until `done` is called. */
void link_ask_reverse(struct link_asker *asker, struct dial *dial, const char *address,
                      char *found);
/* Announces the VM to its neighbors, and learns the names of its app's processes. The error ENOENT
 * means that this keeper has no node. */
void link_ask_identify(struct link_asker *asker, struct dial *dial);

#endif
