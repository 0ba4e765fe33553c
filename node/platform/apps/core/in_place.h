/*
 * in_place - a rollout without spare capacity, in which old replicas make room for new ones. Pure.
 *
 * The rollout frees room for one new replica at a time, and only while all its earlier ones are
 * healthy. It takes a process's last healthy replica only with `allow_downtime`.
 */
#ifndef FLY_NODE_APPS_CORE_IN_PLACE_H
#define FLY_NODE_APPS_CORE_IN_PLACE_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/place.h"

/* How many of its replicas a new process has slots for. */
uint32_t in_place_slots(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* The new process that gets the next slot; NULL: all have their slots, or wait. */
Fly__V1__AppProcess *in_place_next(struct app_draft *d);
/* Takes slots from the current release until one more replica of the process or release command
 * fits, and gives it a slot. False: nothing was changed. */
bool in_place_make_room(struct app_draft *d, const struct app_view *v, Fly__V1__AppProcess *p,
                        struct app_refusal *refusal);
/* Whether all missing replicas could be placed in that way. It adds their slots for the caller to
 * drop, and leaves the current release's slots as they are. */
bool in_place_try(struct app_draft *d, const struct app_view *v, struct app_refusal *refusal);

#endif
