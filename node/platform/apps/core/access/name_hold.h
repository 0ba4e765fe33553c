/*
 * name_hold - which entries of the trash keep a destroyed app's name for its owner. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_ACCESS_NAME_HOLD_H
#define FLY_NODE_APPS_CORE_ACCESS_NAME_HOLD_H

#include "node/platform/apps/core/draft.h"

struct name_hold {
    const int64_t *destroyed_ms; /* of each entry, newest first; borrowed from the record */
    size_t count;
};

/* Includes the entries that have expired. */
struct name_hold name_hold_of(const Fly__V1__App *app);
/* Call it when the app is destroyed, before App.trashed changes. 0: the trash gets no entry. */
void name_hold_add(struct app_draft *d, int64_t destroyed_ms);
void name_hold_remove(struct app_draft *d, int64_t destroyed_ms);

#endif
