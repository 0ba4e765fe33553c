/*
 * one_server - lets only one replica of a database server mount its volumes. Pure.
 *
 * This refuses a change before it has any effect. A server that no host has reported yet is left to
 * its keeper (node/platform/runtime/keeper/database_guard.h).
 */
#ifndef FLY_NODE_APPS_CORE_SERVICES_ONE_SERVER_H
#define FLY_NODE_APPS_CORE_SERVICES_ONE_SERVER_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/view.h"

/* Notes the reported servers in the current release, which outlasts their replicas. */
void one_server_remember(struct app_draft *d, const struct app_view *v);
/* After that: whether `p`, of the current or the next release, may get this count. */
bool one_server_allows(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t count,
                       struct app_refusal *refusal);
/* For a restore, which must not fail: gives each server of the next release at most one replica. */
void one_server_limit(struct app_draft *d);

#endif
