/* awaited - from when the line's waiters need machines that have room now. */
#ifndef FLY_DASH_API_SHARING_AWAITED_H
#define FLY_DASH_API_SHARING_AWAITED_H

#include <jansson.h>

#include "client/lib/session/session.h"

enum { AWAITED_MACHINES_MAX = 1024 };

/* Maps those of the array's names that somebody waits for to the earliest expected start, or to 0
 * if a waiter may start at any time. A line that does not answer has no waiters. The caller frees
 * the object. */
json_t *awaited_fetch(struct session *session, const json_t *names);

#endif
