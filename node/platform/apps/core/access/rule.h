/*
 * rule - decides who may widen access to an app. Pure.
 *
 * A change that lets new people or apps reach an app, or that takes an entrance from an app, needs
 * that app's owner or an admin. As an exception, a collaborator may add addresses, ports and
 * domains, and the owner is notified of those. No earlier release brings back what the owner has
 * withdrawn: --open, --public, or the ports of an app that is now private.
 */
#ifndef FLY_NODE_APPS_CORE_ACCESS_RULE_H
#define FLY_NODE_APPS_CORE_ACCESS_RULE_H

#include "node/platform/apps/core/access/entrances.h"
#include "node/platform/apps/core/place.h"

struct entrance_actor {
    const char *subject;
    bool admin;
};

enum entrance_action {
    ENTRANCE_ADDED,
    ENTRANCE_RETURNED, /* added by a rollback, or by a restore over an existing app */
    ENTRANCE_TAKEN,    /* another app gets it */
};

struct entrance_change {
    const Fly__V1__App *app; /* that gains or loses the entrance, before the change */
    enum entrance_action action;
    Fly__V1__AppEntranceKind kind;
    const char *name;
};

/* Whether the actor is the app's owner or an admin. */
bool entrance_actor_owns(struct entrance_actor actor, const Fly__V1__App *app);

/* These return false after a refusal. Unless it takes an entrance, the actor may change the app. */
bool entrance_rule(struct entrance_actor actor, const struct entrance_change *change,
                   struct app_refusal *refusal);
/* Applies the rule to each entrance that the request would give the app. */
bool entrance_rule_for_request(struct entrance_actor actor, const Fly__V1__App *app,
                               const Fly__V1__ChangeAppRequest *request,
                               struct app_refusal *refusal);
/* Likewise for a workload that a host is to store, whatever a later request claims about it. */
bool entrance_rule_for_workload(struct entrance_actor actor, const Fly__V1__App *app,
                                const Fly__V1__Workload *workload, struct app_refusal *refusal);

/* Whether the owner should hear that this entry was added. */
bool entrance_needs_notice(const Fly__V1__AppEntrance *entrance);

#endif
