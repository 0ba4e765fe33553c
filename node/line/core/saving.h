/*
 * saving - keeps a user's later jobs from starving that user's waiter at its quota. Pure.
 *
 * They pass the waiter while it has to wait anyway, for VMs that were ahead of it. Once only later
 * VMs are in its way, it *saves* the quota that those set free.
 */
#ifndef FLY_NODE_LINE_CORE_SAVING_H
#define FLY_NODE_LINE_CORE_SAVING_H

#include "node/line/core/line.h"
#include "proto/model/quota/quota.h"

/* The place that may save quota against `p`; NULL: there is none. */
struct line_place *saving_waiter(const struct line *l, const struct line_place *p);
/* Whether a later request must wait, because it would take some of what the waiter saves. */
bool saving_holds_back(const struct line_place *waiter, const struct line_view *view,
                       int64_t now_ms, const struct quota_use *request);

#endif
