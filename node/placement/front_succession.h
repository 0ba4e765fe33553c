/*
 * front_succession - launches that take an offered reservation, or move a booking.
 *
 * Either is its user's ordinary launch, with one key, the quota and the teams. The edge first finds
 * the VM that the launch is to end. Without one, it still asks the key's home, because the request
 * may be a repetition.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_SUCCESSION_H
#define FLY_NODE_PLACEMENT_FRONT_SUCCESSION_H

#include "node/placement/front_line.h"
#include "node/server/machine_vms.h"

static inline bool front_succession_given(const Fly__V1__LaunchRequest *q)
{
    return q->take || q->moves[0] != '\0';
}

/* False: refused here. */
bool front_succession_read(const struct front *f, struct rpc_call *call,
                           const Fly__V1__LaunchRequest *q, struct launch_spec *spec);
/* Completes the question's spec, and passes the question on: without a call if that has ended. */
void front_succession_find(struct front *f, struct line_question *question, front_line_ask *next);
/* Explains the spec's `succession.lack`. */
void front_succession_say(const struct front *f, const struct launch_spec *spec, struct refusal *r);
/* A copy without the booking that the launch moves, which the caller frees. NULL: it moves none. */
struct machine_vms *front_succession_omit(const struct machine_vms *vms,
                                          const struct launch_spec *spec);

#endif
