/*
 * summary - keeps the status of every app for the coordinator's metrics, if it serves any.
 */
#ifndef FLY_NODE_APPS_SUMMARY_H
#define FLY_NODE_APPS_SUMMARY_H

#include "node/apps/parts.h"

/* Asks the hosts again after a record, a program or a member has changed. */
void summary_turn(struct reconciler *r, int64_t now_ms);
void summary_close(struct reconciler *r);

#endif
