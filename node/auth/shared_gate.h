/*
 * shared_gate - checks tokens on threads other than the loop's, such as the dashboard's, with a
 * copy of the keys and revocations of the front's gate.
 */
#ifndef FLY_NODE_AUTH_SHARED_GATE_H
#define FLY_NODE_AUTH_SHARED_GATE_H

#include "node/auth/core/gate.h"

struct shared_gate;

struct shared_gate *shared_gate_create(const struct gate_config *config);
/* NULL is fine. */
void shared_gate_destroy(struct shared_gate *g);
/* Copies what has changed in `source`. Only the thread that created `g` may call it. */
void shared_gate_follow(struct shared_gate *g, const struct gate *source);

/* gate_admit and gate_revoked for any thread. Before the first shared_gate_follow, the revocations
 * are unknown, so shared_gate_admit returns RESOURCE_EXHAUSTED to other threads. */
enum fly_status shared_gate_admit(struct shared_gate *g, int64_t wall_ms, const char *text,
                                  size_t size, struct gate_peer *out, struct gate_refusal *refusal);
enum fly_status shared_gate_revoked(struct shared_gate *g, const struct gate_peer *peer,
                                    struct gate_refusal *refusal);

#endif
