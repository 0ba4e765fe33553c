/*
 * notify - runs the checks of `flyrpc doctor` for users, and calls the cluster's webhook when one
 * of their alerts begins or ends (decision 0058). The loop's thread only.
 */
#ifndef FLY_NODE_MONITORING_ALERTS_NOTIFY_H
#define FLY_NODE_MONITORING_ALERTS_NOTIFY_H

#include "node/server/method.h"

void notify_create(struct front *f);
void notify_destroy(struct front *f);
void notify_turn(struct front *f, struct owner_now now);
int64_t notify_deadline(const struct front *f);

#endif
