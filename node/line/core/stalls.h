/*
 * stalls - the rules against deadlock. Private to this directory.
 *
 * A job may hold one machine and then ask for a second, which a waiter for both has claimed. The
 * line does not know jobs, so it judges by users. A waiter is *stalled* if it cannot start while
 * waiting users keep the VMs that were ahead of it, or while earlier stalled waiters keep their
 * claims. Such a user's requests may pass:
 *
 *   - all stalled waiters without a plan, because nothing else would end that wait;
 *   - a stalled waiter's plan only if the request is *nested* in a job, or asks for another kind of
 *     machine than the user holds. More of the same kind is just the user's next job.
 *
 * Later VMs give no right, or a stream of jobs could starve the waiter. They give it only to a
 * nested request, and only if they may have passed by seniority or urgency. What nested requests
 * take gives no right, because those can be a stream too. Any deadlock that remains ends with the
 * age of its VMs (line_ahead_until_ms), or with their ends.
 */
#ifndef FLY_NODE_LINE_CORE_STALLS_H
#define FLY_NODE_LINE_CORE_STALLS_H

#include "node/line/core/decision.h"

enum line_right stalls_right_of(const struct decision *d, const struct line_place *p);
/* Whether a place without a turn is stalled. If so, this notes the users who stall it. */
bool stalls_judge(struct decision *d, const struct line_place *p, bool is_planned);
/* The place has its turn. Its job may nest, and must then pass again those whom it passes now. */
void stalls_note_turn(const struct decision *d, const struct line_place *p);

#endif
