/*
 * context_edges - keeps a context's list of edges current, so that a login outlives the edges that
 * it began with.
 */
#ifndef FLY_CLIENT_CONTEXT_EDGES_H
#define FLY_CLIENT_CONTEXT_EDGES_H

#include "client/lib/config/settings.h"
#include "client/lib/session/session.h"

/* The edge that answered, then the other live edges, then as many of the `saved` ones as fit. An
 * edge that is down keeps a place, because it may return. Pure. */
void context_edges_merge(const char *saved, const struct choices *choices, char *const *live,
                         size_t live_count, char out[static SETTINGS_ADDR_SIZE]);
/* Saves what the session's edge reported, if the settings came from a context and the list has
 * changed. Errors are ignored: the next command tries again. */
void context_edges_learn(const struct settings *settings, const struct session *session);

#endif
