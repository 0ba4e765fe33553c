/*
 * watch - the apps that the coordinator looks at until they are steady, and how often it looks.
 */
#ifndef FLY_NODE_APPS_COORDINATOR_WATCH_H
#define FLY_NODE_APPS_COORDINATOR_WATCH_H

#include "node/platform/apps/records/shared_state.h"

void watch_turn(struct reconciler *r, int64_t now_ms);
/* A host asks for a decision about these apps. */
void watch_attend(struct reconciler *r, Fly__V1__AppKey *const *keys, size_t count, int64_t now_ms);
/* No operation may be left. */
void watch_close(struct reconciler *r);

#endif
