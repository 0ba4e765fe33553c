/*
 * hint - adapts a hint to the command that prints it.
 *
 * Nodes and shared code do not know which command made a request: `flyrpc scale` gets the hints
 * that were written for `flyrpc launch`.
 */
#ifndef FLY_CLIENT_HINT_H
#define FLY_CLIENT_HINT_H

#include <stddef.h>

#include "client/lib/session/session.h"

enum { HINT_OPTIONS_MAX = 96 };

/* Sets the option names (without dashes) of this process's command. The strings are not copied. */
void hint_set_options(const char *const *names, size_t count);

/* Returns `message` without its "--option: " prefix if the command lacks that option. */
const char *hint_skip_prefix(const char *message);

/* A node's hint names the option of its advice. This replaces it if the user has no such option. */
void hint_word_advice(struct failure *failure);

/* For a failed launch whose idempotency key the user cannot choose. */
void hint_omit_launch_key(struct failure *failure);

#endif
