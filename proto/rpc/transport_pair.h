/*
 * transport_pair - lets each transport of an inproc connection find the other one, for as long as
 * that one exists. Only the transport*.c files include this header.
 */
#ifndef FLY_RPC_TRANSPORT_PAIR_H
#define FLY_RPC_TRANSPORT_PAIR_H

#include <stdbool.h>

struct transport;
struct transport_side;

/* Each side must be released. */
void transport_pair_create(struct transport_side **first, struct transport_side **second);
void transport_side_bind(struct transport_side *side, struct transport *transport);
/* Before the side's transport is freed. NULL is fine. */
void transport_side_release(struct transport_side *side);
/* Calls `claim` if the other transport exists; it cannot be freed during that call. Returns the
 * other transport if `claim` returned true, or else NULL. */
struct transport *transport_side_claim_other(struct transport_side *side,
                                             bool (*claim)(struct transport *other,
                                                           struct transport *own));

/* transport_socket.c: gives the side to a socket that has not started. `transport` NULL: releases
 * the side. */
void transport_socket_pair(struct transport *transport, struct transport_side *side);

#endif
