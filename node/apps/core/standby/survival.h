/*
 * survival - whether an app would survive the loss of any one host, and if not, why. It uses only
 * the record and what the hosts have reported. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_SURVIVAL_H
#define FLY_NODE_APPS_CORE_STANDBY_SURVIVAL_H

#include "node/apps/core/view.h"

/* `pb` borrows from this struct and from the record. */
struct app_survival {
    Fly__V1__AppSurvival pb;
    char cause[2 * APP_TEXT_SIZE];
    char note[APP_TEXT_SIZE];
    int rank; /* of the cause */
};

/* Returns &out->pb, or NULL if the app has no live release. */
Fly__V1__AppSurvival *survival_judge(struct app_survival *out, const Fly__V1__App *app,
                                     const struct app_view *v);
/* Adds the objection that the app links to `target`, whose volumes would not fail over. It reads
 * only the target's record. `out` is a result of survival_judge. */
void survival_judge_link(struct app_survival *out, const Fly__V1__App *target);

#endif
