/*
 * desk_parts - the insides of a desk, for desk_flight.c, desk_wait.c, which uses it, and desk.c,
 * which uses both.
 */
#ifndef FLY_NODE_SLICE_CORE_QUEUE_DESK_PARTS_H
#define FLY_NODE_SLICE_CORE_QUEUE_DESK_PARTS_H

#include "node/slice/core/queue/desk.h"

enum { DESK_ANSWERS_MAX = DESK_FLIGHTS_MAX + DESK_WAITERS_MAX + 1 };

/* desk_flight.c. Nothing happens without a cookie. */
void desk_answer_put(struct desk *d, uint64_t cookie, const struct work_result *r, uint64_t lease);
void desk_refuse(struct desk *d, uint64_t cookie, enum work_code code);
struct desk_flight *desk_flight_at(struct desk *d, uint32_t at);
/* A command for the next entry. NULL: too many are under way. */
struct desk_flight *desk_propose(struct desk *d, const struct work_command *c, uint64_t cookie);

/* desk_wait.c. False: there is no room. */
bool desk_waiter_add(struct desk *d, const struct desk_waiter *waiter);
void desk_waiter_drop(struct desk *d, uint32_t at);
/* Gives what is ready in a queue to those who wait for it, the first who came first. */
void desk_feed(struct desk *d, uint32_t queue);
/* The job has ended: tells those who wait for that. */
void desk_tell_end(struct desk *d, uint32_t slot, uint64_t number);
/* Those whose time is up. */
void desk_expire(struct desk *d, int64_t boot_ms);

#endif
