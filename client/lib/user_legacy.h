/*
 * user_legacy - what a removed user still has, for the command and the HTTP API. The cluster knows
 * owners only by name, so whoever is invited under that name gets all of it.
 */
#ifndef FLY_CLIENT_LIB_USER_LEGACY_H
#define FLY_CLIENT_LIB_USER_LEGACY_H

#include <jansson.h>

#include "client/lib/session/session.h"

/* Returns an array of phrases such as "the app shop", which the caller frees. A phrase also stands
 * for each kind that cannot be listed. The array is empty unless the user was removed, and has had
 * no token since. NULL: `failure` says why that is unknown. */
json_t *user_legacy_list(struct session *session, const char *user, int64_t timeout_ms,
                         struct failure *failure);
/* Sets the failure of an invite that has not confirmed these phrases. */
void user_legacy_refuse(const json_t *legacy, const char *user, const char *hint,
                        struct failure *failure);

#endif
