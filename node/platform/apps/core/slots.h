/*
 * slots - gives a process as many slots as it should have replicas, on hosts that can run them.
 * Pure.
 */
#ifndef FLY_NODE_APPS_CORE_SLOTS_H
#define FLY_NODE_APPS_CORE_SLOTS_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

/* How long a host must be gone before the process's replicas are replaced; INT64_MAX: for ever. */
int64_t slots_patience_ms(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether it is the turn of this process of the rollout to have slots. */
bool slots_are_due(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether the current release's process must leave its volumes to the rollout. */
bool slots_displaced(const Fly__V1__App *app, const Fly__V1__AppProcess *p);

/* Moves the slots of hosts that have been gone for `patience_ms`, refuse the process or shut down,
 * and then adds or drops slots. A lease overrides `patience_ms`. False: some slots have no host. */
bool slots_repair(struct app_draft *d, const struct app_view *v, Fly__V1__AppProcess *p,
                  int64_t patience_ms);
/* Begins to move the process's replicas off a host. False: no other host takes one of them. */
bool slots_vacate(struct app_draft *d, const struct app_view *v, const Fly__V1__AppProcess *p,
                  uint32_t slice);
/* Chooses hosts that store the release, so that it survives the loss of one. */
void slots_choose_keepers(struct app_draft *d, const struct app_view *v);

/* The active slots that the rollout takes in its present phase, so that a placement can be undone.
 */
struct displaced_slots {
    struct displaced_slot {
        const Fly__V1__AppProcess *process;
        uint32_t slice;
        bool held;
    } list[APP_SLOTS_MAX];
    size_t count;
};
void slots_save_displaced(const struct app_draft *d, struct displaced_slots *out);
void slots_restore_displaced(struct app_draft *d, const struct displaced_slots *saved);

#endif
