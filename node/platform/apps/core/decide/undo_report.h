/*
 * undo_report - what a rollout that ends says about its snapshots, and which of them the record
 * keeps for a later rollback. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_UNDO_REPORT_H
#define FLY_NODE_APPS_CORE_DECIDE_UNDO_REPORT_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

/* Both complete the event while the draft still has its rollout. */
void undo_report_success(struct app_draft *d, Fly__V1__AppEvent *event);
void undo_report_failure(struct app_draft *d, const struct app_view *v, Fly__V1__AppEvent *event);

#endif
