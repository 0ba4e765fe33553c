/*
 * open_calls - ends a user's open calls when the token expires or is revoked, when its key is
 * retired, or when the app is no longer shared with the user.
 *
 * The checks that admit a call record it here, so a method needs no code of its own: its handler
 * sees a cancelled call. A change with one request and one reply runs to its end, because its
 * caller must learn the outcome, unless the request has a `wait_ms`, as a claim of a job has.
 */
#ifndef FLY_NODE_SERVER_OPEN_CALLS_H
#define FLY_NODE_SERVER_OPEN_CALLS_H

#include "node/server/method.h"

struct open_calls;

/* A VM that a collaborator may use only while its app is shared. */
struct shared_vm {
    const char *owner;
    const char *name;
    const char *labels;
};

struct open_calls *open_calls_create(void);
/* Releases all calls, and records no further ones. The RPC server cannot close before that. */
void open_calls_close(struct open_calls *calls);
void open_calls_destroy(struct open_calls *calls);

/* The call depends on the user's token, and on `vm` unless that is NULL. Copies both. */
void open_calls_add(const struct front *f, struct rpc_call *call, const struct gate_peer *user,
                    const struct shared_vm *vm);
void open_calls_turn(struct front *f, struct owner_now now);
int64_t open_calls_deadline(const struct open_calls *calls);

#endif
