/*
 * requests - whether a program is still working on a request, in any protocol.
 *
 * Connections from links do not pass through the keeper, and connection pools never close theirs.
 * The kernel knows when each connection last carried data in each direction (sock_diag(7)), which
 * separates an unanswered request from an idle connection.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_REQUESTS_H
#define FLY_NODE_RUNTIME_KEEPER_NET_REQUESTS_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/net/upgrades.h"

enum { REQUEST_QUIET_MS = 1000 }; /* a response that pauses for this long counts as complete */

/* A connection that the program accepted. Times are milliseconds ago; -1: never. */
struct connection_activity {
    int64_t received_ms;
    int64_t sent_ms;
    bool unsent; /* part of a response waits for a slow client */
};

/* Pure. Later requests on a persistent connection do not count, or a busy client would keep the
 * drain going until its timeout. `draining_ms`: how long ago the drain began. */
bool request_in_flight(const struct connection_activity *c, int64_t draining_ms);
/* The same for all inbound connections of the VM. False also if the kernel lacks sock_diag. */
bool requests_in_flight(const struct inside *inside, int64_t draining_ms);
/* Pure. Like request_in_flight, but only while the response has not begun. */
bool request_unanswered(const struct connection_activity *c, int64_t draining_ms);
/* The same for all inbound connections of the VM, except the upgraded ones. */
bool requests_unanswered(const struct inside *inside, const struct upgrades *upgrades,
                         int64_t draining_ms);
/* Whether any caller has a connection to the VM, even an idle one. Health checks and the VM's own
 * processes connect from localhost, and are no callers. */
bool requests_connected(const struct inside *inside);
/* Whether the proxy has a connection through the router, or has not received all data of one. */
bool requests_from_proxy(const struct inside *inside);
/* Whether a program in the VM listens for TCP on more than a loopback address. */
bool requests_tcp_offered(const struct inside *inside);
/* Whether one listens for TCP on this port of a loopback address. */
bool requests_on_localhost(const struct inside *inside, uint16_t port);
/* Whether one offers a TCP port over IPv6, but not over IPv4. */
bool requests_ipv6_alone(const struct inside *inside);
/* Whether a program in the VM has bound a UDP port that is not an ephemeral one. */
bool requests_udp_bound(const struct inside *inside);

#endif
