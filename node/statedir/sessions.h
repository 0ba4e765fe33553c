/*
 * sessions - what a node keeps for its dashboard, so that who is signed in there stays so over a
 * restart: the key of their cookies, and the file `signed-out`, which says whose are worth nothing.
 *
 * The key is the node's own, in another form: no file of its own, and no other node has it. Shell.
 */
#ifndef FLY_NODE_STATEDIR_SESSIONS_H
#define FLY_NODE_STATEDIR_SESSIONS_H

#include "dash/core/shared.h"
#include "node/statedir/identity.h"

/* Borrows both; the identity must outlive the dashboard. INTERNAL, FAILED_PRECONDITION: as
 * folder_read. */
enum fly_status sessions_load(const struct identity *identity,
                              uint8_t ended[static DASH_ENDED_SIZE_MAX + 1],
                              struct dash_sessions *out, struct fly_error *error);

#endif
