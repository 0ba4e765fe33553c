/*
 * inbound - serves the requests "link" and "link_udp" (link_wire.h), by which other VMs and the
 * clients of published ports reach any port of this VM. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_INBOUND_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_INBOUND_H

#include <jansson.h>

#include "node/platform/runtime/keeper/base/life.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/net/relay.h"
#include "node/platform/runtime/keeper/private_net/udp_in.h"

struct inbound {
    struct loop *loop;
    const struct vm *vm;
    const struct inside *inside;
    const struct life *life;
    struct relay *relay; /* takes the clients of published ports */

    struct udp_in udp;
    uint32_t waiting;   /* requests that have no answer yet */
    int64_t started_ms; /* when the program started last */
};

/* The members before `udp` are set, and the others are zero. */
void inbound_init(struct inbound *inbound);
/* Whether the program may begin to listen soon. */
bool inbound_is_starting(const struct inbound *inbound);
/* Gets a connection back, so that the asker can send its next request there. */
struct inbound_reuse {
    void (*adopt)(void *user, int control);
    void *user;
};

/* Takes over `control`, on which it answers, and the socket that came with the request (-1: none).
 */
void inbound_take(struct inbound *inbound, int control, const json_t *request, int carried,
                  struct inbound_reuse reuse);

#endif
