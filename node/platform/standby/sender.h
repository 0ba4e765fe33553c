/*
 * sender - one round, on the primary: offer, cut, transfer, commit.
 */
#ifndef FLY_NODE_STANDBY_SENDER_H
#define FLY_NODE_STANDBY_SENDER_H

#include "node/platform/standby/parts.h"

/* The facts have an entry and a copy. `done` runs once, perhaps before this returns. */
void sender_begin(struct group *g, const struct duty_facts *facts, step_done *done);

#endif
