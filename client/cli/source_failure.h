/*
 * source_failure - how a deploy tells the follower that started it that a repository or registry
 * could not be read. The follower then tries the commit again.
 *
 * The mark is a member of the JSON error. It appears only if the follower asks for it, and the
 * follower removes it, so no user sees it.
 */
#ifndef FLY_CLIENT_CLI_SOURCE_FAILURE_H
#define FLY_CLIENT_CLI_SOURCE_FAILURE_H

#include <jansson.h>
#include <stdbool.h>

/* In the follower: whether the commands that it starts from now on mark their errors. */
void source_failure_ask(bool asks);
/* In the follower: removes the mark from the output, which may be NULL. True: it had one. */
bool source_failure_take(json_t *output);

/* In the deploy: whether a follower has started it. */
bool source_failure_is_asked(void);
/* In the deploy: a clone or a download has failed. */
void source_failure_note(void);
/* In the deploy: marks the output if it is an error and follows such a failure. */
void source_failure_mark(json_t *output);

#endif
