/*
 * api_key - the key of a launch: read from its header, and asked about before the launch runs if an
 * edge must be (launching_settle). On the dash's thread.
 */
#ifndef FLY_DASH_API_KEY_H
#define FLY_DASH_API_KEY_H

#include "client/lib/input/keytext.h"
#include "dash/api/task.h"

/* Idempotency-Key; *given false: it did not come. False: it is no key; answered. */
bool api_key_take(struct http_call *call, struct keytext *out, bool *given);
/* The task asks first when it runs, and goes by the key that comes of it. */
void api_key_ask(struct task *task, const struct keytext *key);
/* Frees what _ask made, if it was called. */
void api_key_forget(struct task *task);

#endif
