#include "node/admin/quota_turn.h"

#include <string.h>

#include "node/admin/feature_state.h"
#include "node/admin/front_uses.h"
#include "proto/base/check.h"

/* The subject's first turn, or first one that is alone; NULL: there is none. */
static const struct quota_turn *find(const struct front *f, const char *subject, bool only_alone)
{
    const struct fly_list *all = &admin_state(f)->quota_turns;

    for (struct fly_list *at = all->next; at != all; at = at->next) {
        const struct quota_turn *turn = FLY_CONTAINER(at, struct quota_turn, link);
        if ((turn->is_alone || !only_alone) && strcmp(turn->subject, subject) == 0) {
            return turn;
        }
    }
    return NULL;
}

void quota_turn_queue(struct front *f, struct quota_turn *turn, const char *subject, bool books)
{
    turn->subject = subject;
    turn->is_alone =
        books || front_uses_may_have_bookings(f, subject) || find(f, subject, true) != NULL;
    fly_list_append(&admin_state(f)->quota_turns, &turn->link);
}

bool quota_turn_has_come(const struct front *f, const struct quota_turn *turn)
{
    return !turn->is_alone || find(f, turn->subject, false) == turn;
}

void quota_turn_end(struct quota_turn *turn)
{
    if (turn->subject != NULL) {
        fly_list_drop(&turn->link);
        turn->subject = NULL;
    }
}
