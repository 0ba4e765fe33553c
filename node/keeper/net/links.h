/*
 * links - the ways from a VM to others by their names: whatever connects to `db:5432` in it gets a
 * connection to port 5432 of the VM named db, on whichever host that runs.
 *
 * Inside, each name is an address of its own (link_names.h), and one listener takes what is for
 * them. For each connection the keeper asks its node, at the socket LINKS_SOCKET, with one packet,
 * and gets one:
 *
 *   {"vm":"krvnwd50h8q9","name":"db","port":5432}
 *   {"ok":true}     with a socket that leads there
 *   {"error":"…"}   there is no way, in words; or {"again":"…"}: not at this moment
 *
 * A node that is down is waited for a little. Connections that stand need none. Shell.
 */
#ifndef FLY_KEEPER_LINKS_H
#define FLY_KEEPER_LINKS_H

#include "node/keeper/base/vm.h"
#include "node/keeper/log/output.h"
#include "node/keeper/net/inside.h"
#include "node/keeper/net/relay.h"

/* From a keeper's folder; its agent listens there (node/agent). */
#define LINKS_SOCKET "../../links"

enum { LINKS_PACKET_MAX = 1024, LINKS_SAID_SIZE = 320 };

struct links {
    const struct vm *vm;
    const struct inside *inside;
    struct output *output;
    struct relay relay;
    int steered;                              /* steer.h's; -1: the VM has no links now */
    char said[VM_LINKS_MAX][LINKS_SAID_SIZE]; /* why each did not work, as the log has it */
};

/* The pointers are set. `files`: how many descriptors they may have. */
void links_init(struct links *links, struct loop *loop, uint32_t files);
/* The VM has a network, and its program has not begun. */
void links_open(struct links *links);
/* The VM has ended. What it had written still arrives. */
void links_shut(struct links *links);

#endif
