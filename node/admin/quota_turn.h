/*
 * quota_turn - orders a user's launches and extensions at one edge, so that no two of them count
 * the same room in a quota. A turn lasts from the count until the owners have answered.
 *
 * An extension needs room only beside a booking, so the turns of a user without any overlap.
 */
#ifndef FLY_NODE_ADMIN_QUOTA_TURN_H
#define FLY_NODE_ADMIN_QUOTA_TURN_H

#include "node/server/handler.h"
#include "proto/base/list.h"

enum { QUOTA_TURN_LOOK_MS = 2 };

struct quota_turn {
    struct fly_list link;
    const char *subject; /* NULL: it is not queued */
    bool is_alone;       /* the user may have a booking when it comes */
};

/* `subject` must last until the turn ends. `books`: the turn makes a booking. O(turns). */
void quota_turn_queue(struct front *f, struct quota_turn *turn, const char *subject, bool books);
bool quota_turn_has_come(const struct front *f, const struct quota_turn *turn);
/* Also for a turn that has not come, or is not queued. */
void quota_turn_end(struct quota_turn *turn);

#endif
