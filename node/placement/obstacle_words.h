/* obstacle_words - the obstacles of a refused launch as a sentence. Pure. */
#ifndef FLY_NODE_PLACEMENT_OBSTACLE_WORDS_H
#define FLY_NODE_PLACEMENT_OBSTACLE_WORDS_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"

struct obstacle_list {
    Fly__V1__Obstacle *const *shown;
    size_t shown_count;
    uint32_t count; /* including those that are not shown */
};

/* Continues the message with as many machines as fit: "pi-01 is reserved by ana until …; pi-02 is
 * cordoned by ben (broken fan)". With `replaces`, the message only lists these same machines, and
 * goes if there is something to say of each. */
void obstacle_words_add(const struct obstacle_list *list, bool replaces, char *message, size_t max);

#endif
