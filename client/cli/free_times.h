/* free_times - tells people when a refused or waiting request would fit, in their own zone. */
#ifndef FLY_CLIENT_CLI_FREE_TIMES_H
#define FLY_CLIENT_CLI_FREE_TIMES_H

#include "client/cli/command.h"
#include "client/lib/launching.h"
#include "proto/model/obstacle_words.h"

/* Words the message of a refusal again from its fields. */
void free_times_reword(struct failure *failure);

/* At most one sentence about an end, and one about a start, and one about the user's own booking.
 * Unused ones are empty. */
struct free_times {
    char lines[3][2 * OBSTACLE_SENTENCE_SIZE];
};

/* The sentences for a refusal, each with the options that would succeed. */
struct free_times free_times_of_refusal(const struct command *command,
                                        const Fly__V1__Refusal *refusal,
                                        const struct launching_spec *spec);
/* The same for a waiter, who gets options only while nobody is ahead. */
struct free_times free_times_of_waiter(const struct command *command,
                                       Fly__V1__Obstacle *const *obstacles, size_t count,
                                       const struct launching_spec *spec, bool is_first);
/* The latest end of a refused extension. */
struct free_times free_times_of_extension(const Fly__V1__Refusal *refusal);
bool free_times_given(const struct free_times *times);
/* Prints them as hints. */
void free_times_say(const struct command *command, const struct free_times *times);

#endif
