/*
 * session_distance - lengthens a session's timeouts by the distance to its edge, and by the
 * distance between that edge and the peers. session.h declares how callers apply the allowance.
 */
#ifndef FLY_CLIENT_LIB_SESSION_SESSION_DISTANCE_H
#define FLY_CLIENT_LIB_SESSION_SESSION_DISTANCE_H

#include "client/lib/session/session.h"

/* `distance_ms` is the round trip from the edge to its farthest peer. */
int64_t session_allowance_ms(int64_t connect_ms, uint32_t distance_ms);
/* The user's deadline holds for every session that the process begins from now on, because a
 * command may open further ones. `until_ms` is of the boot clock; 0: none. */
void session_set_user_deadline(int64_t until_ms);
int64_t session_user_deadline(void);

#endif
