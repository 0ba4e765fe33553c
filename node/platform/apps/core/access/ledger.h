/*
 * ledger - keeps App.entrances equal to the entrances of the record's releases. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_ACCESS_LEDGER_H
#define FLY_NODE_APPS_CORE_ACCESS_LEDGER_H

#include "node/platform/apps/core/access/rule.h"
#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

enum { LEDGER_REMOVED_LINKS_MAX = 64 };

/* Whether the record lacks its list although every member could keep one. */
bool ledger_is_due(const Fly__V1__App *app);
/* Marks the processes that hosts have reported as open. Returns false if that opens the app by a
 * rollback, which the rule forbids. */
bool ledger_observe(struct app_draft *d, const struct app_view *v);
/* After the cluster's own changes, and before a user's. A first list gives each link the owner to
 * whom it leads now. */
void ledger_update(struct app_draft *d, const struct app_view *v);
/* After a user's change. `existed`: the app existed before it. */
void ledger_record(struct app_draft *d, const struct app_view *v, struct entrance_actor actor,
                   const Fly__V1__ChangeAppRequest *request, bool existed);

#endif
