/*
 * handshake - lets a service's connect() succeed only once the other end has accepted, so that
 * probes such as `nc -z db 5432` tell the truth.
 *
 * A filter makes the keeper's listener ignore the packets that open connections, and a raw socket
 * gets a copy. The keeper connects to the target first. Then it sends the packet again with a mark
 * that passes the filter, or answers with a reset. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_HANDSHAKE_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_HANDSHAKE_H

#include "node/platform/runtime/keeper/private_net/link_ask.h"

struct handshakes {
    struct link_asker *asker;
    const int *raw; /* for sending */

    struct loop_watch openings;
    struct fly_list pending;
    int count;
};

/* The members before `openings` are set. */
void handshakes_init(struct handshakes *all);
/* False: errno, and the listener accepts every connection at once. */
bool handshakes_open(struct handshakes *all, const struct inside *inside, int listener);
/* The connection to the target of a socket that the listener has accepted; -1: there is none. */
int handshakes_take(struct handshakes *all, int caller);
void handshakes_shut(struct handshakes *all);

#endif
