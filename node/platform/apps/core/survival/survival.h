/*
 * survival - whether an app would survive the loss of any one host, and if not, why. A dry run
 * (trial.h) decides; this module chooses the hosts to lose, and explains the outcome. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_SURVIVAL_SURVIVAL_H
#define FLY_NODE_APPS_CORE_SURVIVAL_SURVIVAL_H

#include "node/platform/apps/core/survival/trial.h"

/* `pb` borrows from this struct and from the record. */
struct app_survival {
    Fly__V1__AppSurvival pb;
    char cause[2 * APP_TEXT_SIZE];
    char note[2 * APP_TEXT_SIZE];
    int rank; /* of the cause */
    bool wants_sync;
};

/* What the verdicts on one set of reports share. Too large for a stack. */
struct survival_round {
    const Fly__V1__App *const *apps;
    size_t app_count;
    struct {
        uint32_t slice;
        bool crowded;
    } hosts[TRIAL_HOSTS_MAX]; /* for which trial_is_crowded has run */
    size_t host_count;
    struct trial trial;
};

/* `apps` are all records, which compete for capacity. The round borrows them. */
void survival_begin(struct survival_round *round, const Fly__V1__App *const *apps, size_t count);
/* Judges the app without its links. Returns &out->pb, or NULL if the app has no live release. */
Fly__V1__AppSurvival *survival_judge(struct app_survival *out, struct survival_round *round,
                                     const Fly__V1__App *app, const struct app_view *v);
/* Adds to a result of survival_judge the verdict on `target`, which the app reaches through its
 * link to `via`. `to_protect` names the target, or the app whose own database it is. */
void survival_add_link(struct app_survival *out, const Fly__V1__App *via,
                       const Fly__V1__App *target, const char *to_protect,
                       const Fly__V1__AppSurvival *verdict);
/* Adds that the app reaches a VM that belongs to no app. */
void survival_add_linked_vm(struct app_survival *out, const char *name);
void survival_add_missing_link(struct app_survival *out, const char *name);
/* Adds that there is no verdict on some of the apps that the app reaches. */
void survival_add_unchecked_links(struct app_survival *out);

#endif
