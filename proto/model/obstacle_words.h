/*
 * obstacle_words - the obstacles of a refused launch, and the times that would work, as sentences.
 * An edge words them in UTC, and a client again in its user's zone. Pure.
 */
#ifndef FLY_PROTO_MODEL_OBSTACLE_WORDS_H
#define FLY_PROTO_MODEL_OBSTACLE_WORDS_H

#include <stdbool.h>

#include "proto/model/holding_end.h"

enum { OBSTACLE_SENTENCE_SIZE = 320 };

struct obstacle_list {
    Fly__V1__Obstacle *const *shown;
    size_t shown_count;
    uint32_t count; /* including those that are not shown */
    holding_clock *clock;
    int64_t now_ms;
};

/* Whether there is something to say of each machine, in a message of `max` bytes. */
bool obstacle_words_cover(const struct obstacle_list *list, size_t max);
/* Continues the message, which may be empty, with as many machines as fit: "pi-01 is in use by ana
 * until …; pi-02 is cordoned by ben (broken fan)". */
void obstacle_words_add(const struct obstacle_list *list, char *message, size_t max);

/* Each of the following words the best machine for its purpose, and returns it. NULL: none has
 * such a time, and `out` is empty. */

/* "pi-01 is free until Thu 13:50, because ana's booking at Thu 14:00 needs a cleaning first" */
const Fly__V1__Obstacle *obstacle_words_until(const struct obstacle_list *list,
                                              char out[static OBSTACLE_SENTENCE_SIZE]);
/* "pi-01 is free from Thu 18:10, after a cleaning" */
const Fly__V1__Obstacle *obstacle_words_from(const struct obstacle_list *list,
                                             char out[static OBSTACLE_SENTENCE_SIZE]);
/* Why no start would do for a booking, and what helps. */
const Fly__V1__Obstacle *obstacle_words_no_time(const struct obstacle_list *list,
                                                char out[static OBSTACLE_SENTENCE_SIZE]);

/* "all 6 machines can be booked", which a refusal's period for the whole request follows. Returns
 * `out`. */
const char *obstacle_words_group(uint32_t count, char out[static OBSTACLE_SENTENCE_SIZE]);

#endif
