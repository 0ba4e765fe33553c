/*
 * reconcile - keeps every app in its declared state: the shell around node/apps/core.
 *
 * Every node stores the records (app_table) and pulls them from peers (sync). Each host matches its
 * replicas to its slots (shares). The coordinator makes changes and plans (watch, operation).
 */
#ifndef FLY_NODE_APPS_RECONCILE_H
#define FLY_NODE_APPS_RECONCILE_H

#include "node/server/method.h"

void reconciler_create(struct front *f);
/* The node is closing: ends everything that waits. */
void reconciler_close(struct front *f);
/* The front's timers must have been flushed. */
void reconciler_destroy(struct front *f);

void reconciler_turn(struct front *f, struct owner_now now);
int64_t reconciler_deadline(const struct front *f);
/* A program in this node's slice has changed, or the agent has become ready. */
void reconciler_wake(struct front *f);
/* As the primary of the app's standby group `id`, this node takes the stream out of the record
 * (node/standby/core/synchrony.h). The caller repeats the call until that has happened. */
void reconciler_withdraw_stream(struct front *f, const char *name, const char *owner, uint64_t id);
/* The end of a call with TICKET_APPS. `answer` NULL: the call was lost. */
void reconciler_answer(struct front *f, uint64_t ticket, const struct owner_answer *answer);
/* Whether the agent may start this slice's programs: the surplus replicas of a host that was away
 * have been told to stop. True after a few seconds in any case. */
bool reconciler_has_checked(struct front *f, int64_t now_ms);

#endif
