/*
 * merge - what a node keeps of two versions of a record. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_MERGE_H
#define FLY_NODE_APPS_CORE_MERGE_H

#include "node/platform/apps/core/draft.h"

/* Writes the prevailing version into `d`, with the superseded changes of both versions. The users'
 * changes that only the other version has are added to those. False: `stored` remains as it is. */
bool app_merge(struct app_draft *d, const Fly__V1__App *stored, const Fly__V1__App *incoming);

#endif
