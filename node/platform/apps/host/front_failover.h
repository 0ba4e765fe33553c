/*
 * front_failover - successors for copies of apps whose host was gone for too long
 * (proto/model/failover.h). Who leads their slice takes three steps, each in its log:
 *
 *   it has failed, for its host ─▶ its successor is launched ─▶ it is destroyed
 *
 * So whoever leads next, their own node too, goes on where the last one stopped. Shell; the loop's
 * thread.
 */
#ifndef FLY_NODE_APPS_HOST_FRONT_FAILOVER_H
#define FLY_NODE_APPS_HOST_FRONT_FAILOVER_H

#include "node/server/front.h"

/* The first step was taken: this copy does not run, and its own node does not start it again. */
bool front_failover_given_up(const struct slice_record *r);
/* Takes the next step for a VM of a slice that is led here, if there is one. `stood_in_ms`: for how
 * long this node has led it in place of its own, without a break. */
void front_failover_look(struct front *f, struct owner *owner, uint32_t slot, int64_t stood_in_ms,
                         struct owner_now now);

void front_failover_turn(struct front *f, struct owner_now now);
int64_t front_failover_deadline(const struct front *f);
void front_failover_answer(struct front *f, const struct owner_answer *answer,
                           struct owner_now now);
/* `sent`: the call may have reached its owner. */
void front_failover_unanswered(struct front *f, uint64_t cookie, bool sent, struct owner_now now);
void front_failover_destroy(struct front *f);

#endif
