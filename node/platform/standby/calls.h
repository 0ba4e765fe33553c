/*
 * calls - orders for this host's agent, and exchanges with other hosts.
 */
#ifndef FLY_NODE_STANDBY_CALLS_H
#define FLY_NODE_STANDBY_CALLS_H

#include "node/platform/standby/parts.h"

/* The message is borrowed. It is NULL if, and only if, there is an `error`. */
typedef void order_done(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                        const char *error);
typedef void exchange_done(struct group *g, uint64_t context,
                           const Fly__V1__StandbyExchangeReply *reply, const char *error);

/* Both call `done` once, perhaps before they return. */
void calls_order(struct standby *s, const Fly__V1__StandbyOrder *order, order_done *done,
                 void *user, uint64_t context);
/* Fills in the request's owner, app and id. */
void calls_exchange(struct group *g, uint32_t slice, Fly__V1__StandbyExchangeRequest *request,
                    int64_t timeout_ms, exchange_done *done, uint64_t context);
/* An order for the group, which is `done`'s user. Without `order->copy`, one with the id is sent.
 */
void calls_order_for(struct group *g, Fly__V1__StandbyOrder *order, order_done *done,
                     uint64_t context);

#endif
