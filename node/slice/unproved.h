/*
 * unproved - answers that no entry of the log carries, of a leader that others may replace: they
 * are held until it is known that it still led when they were made. Shell.
 */
#ifndef FLY_NODE_SLICE_UNPROVED_H
#define FLY_NODE_SLICE_UNPROVED_H

#include "proto/base/list.h"
#include "proto/model/placement.h"

/* Whether it says anything of the log that the log does not. */
bool unproved_is(const struct owner_answer *answer);
/* Until `mark` is proved. */
void unproved_hold(struct fly_list *held, const struct owner_answer *answer, uint64_t mark);
/* The next one that is proved; NULL: none. Free it after use. */
struct owner_answer *unproved_next(struct fly_list *held, uint64_t mark);
/* Nothing will be proved any more: the next one, whose outcome nobody knows. */
struct owner_answer *unproved_give_up(struct fly_list *held);

#endif
