/*
 * tombstone - the record of a destroyed app. It stays for ever, so that no returning node revives
 * the app, but it loses its events and its note for the trash. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_TOMBSTONE_H
#define FLY_NODE_APPS_CORE_TOMBSTONE_H

#include "node/platform/apps/core/draft.h"
#include "proto/base/timeline.h"

enum { TOMBSTONE_DETAIL_DAYS = 90 };

/* Whether the record is a tombstone that is old enough to lose its details. */
bool tombstone_is_due(const Fly__V1__App *app, const struct timeline *timeline);
/* Returns whether it has made a step. */
bool tombstone_trim(struct app_draft *d, const struct timeline *timeline, uint64_t step_id);

#endif
