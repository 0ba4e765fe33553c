#include "node/platform/apps/core/access/rule.h"
#include "proto/model/app/app_life.h"

#include <string.h>

#define DENY(refusal, ...)                                                                         \
    app_refuse(refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,              \
               "ask the app's owner or an admin", __VA_ARGS__)
#define KEEP_CLOSED(refusal, hint, ...)                                                            \
    app_refuse(refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, hint, __VA_ARGS__)

bool entrance_actor_owns(struct entrance_actor actor, const Fly__V1__App *app)
{
    return actor.admin || strcmp(actor.subject, app->owner) == 0;
}

static bool was_made_private(const Fly__V1__App *app)
{
    return app->current != NULL && app->current->processes[0]->unpublished &&
           app->current->processes[0]->service == NULL;
}

/* flyrpc leaves these entrances out. The node cannot do that for another caller, because the hosts
 * already store the workloads. */
static bool may_return(const struct entrance_change *c, struct app_refusal *refusal)
{
    switch ((int)c->kind) {
    case ENTRANCE_KIND(OPEN):
        return KEEP_CLOSED(refusal, "deploy with --open first",
                           "%s is closed to other users, and this release would open it again",
                           c->app->name);
    case ENTRANCE_KIND(PUBLIC):
        return KEEP_CLOSED(refusal, "use `flyrpc apps set --public`",
                           "an earlier release cannot make %s public", c->app->name);
    case ENTRANCE_KIND(ADDRESS):
    case ENTRANCE_KIND(PORT):
    case ENTRANCE_KIND(LOOPBACK_PORT):
        return !was_made_private(c->app) ||
               KEEP_CLOSED(refusal, "deploy with --unset private first",
                           "%s is private, and this release would publish it again", c->app->name);
    default:
        return true;
    }
}

static bool collaborator_may_add(const struct entrance_change *c, struct app_refusal *refusal)
{
    switch ((int)c->kind) {
    case ENTRANCE_KIND(ADDRESS):
    case ENTRANCE_KIND(PORT):
    case ENTRANCE_KIND(LOOPBACK_PORT):
    case ENTRANCE_KIND(HOST_NETWORK):
    case ENTRANCE_KIND(DOMAIN):
        return true;
    case ENTRANCE_KIND(PUBLIC):
        return DENY(refusal, "a collaborator cannot make %s public", c->app->name);
    case ENTRANCE_KIND(OPEN):
        return DENY(refusal, "a collaborator cannot open %s to other users' links with --open",
                    c->app->name);
    default:
        return DENY(refusal, "a collaborator cannot add the %s '%s' to %s's app %s",
                    c->kind == ENTRANCE_KIND(LINK) ? "link" : "network", c->name, c->app->owner,
                    c->app->name);
    }
}

bool entrance_rule(struct entrance_actor actor, const struct entrance_change *c,
                   struct app_refusal *refusal)
{
    if (c->action == ENTRANCE_RETURNED && !may_return(c, refusal)) {
        return false;
    }
    if (entrance_actor_owns(actor, c->app)) {
        return true;
    }
    if (c->action == ENTRANCE_TAKEN) {
        return app_refuse(refusal, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN,
                          "the apps' owner or an admin can make this change",
                          "%s leads to the app %s, and a collaborator cannot take a name from an "
                          "app",
                          c->name, c->app->name);
    }
    return collaborator_may_add(c, refusal);
}

struct additions {
    struct entrance_actor actor;
    const Fly__V1__App *app;
    enum entrance_action action;
    struct app_refusal *refusal;
};

static bool judge_if_new(void *user, Fly__V1__AppEntranceKind kind, const char *name)
{
    const struct additions *a = user;
    const struct entrance_change change = {a->app, a->action, kind, name};
    /* Until the hosts have reported it, the record may not know that the app is open. */
    const bool is_unknown =
        kind == ENTRANCE_KIND(OPEN) && a->app->entrances == NULL && a->app->current != NULL;
    const bool is_preset = kind == ENTRANCE_KIND(LINK) && app_preset_links_to(a->app, name);

    return is_unknown || is_preset || entrances_include(a->app->current, kind, name) ||
           entrance_rule(a->actor, &change, a->refusal);
}

bool entrance_rule_for_request(struct entrance_actor actor, const Fly__V1__App *app,
                               const Fly__V1__ChangeAppRequest *q, struct app_refusal *refusal)
{
    const bool deploys = q->change == FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY;
    const bool returns =
        deploys && app->current != NULL && entrances_origin(q->rollout, q->restore) != ORIGIN_NEW;
    struct additions a = {actor, app, returns ? ENTRANCE_RETURNED : ENTRANCE_ADDED, refusal};

    if (q->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON && !app->public_ports &&
        !judge_if_new(&a, ENTRANCE_KIND(PUBLIC), "")) {
        return false;
    }
    for (size_t i = 0; !deploys && q->preset != NULL && i < q->preset->n_links; i++) {
        if (!judge_if_new(&a, ENTRANCE_KIND(LINK), q->preset->links[i])) {
            return false;
        }
    }
    return !deploys || entrances_visit(q->rollout->release, q->rollout->command, judge_if_new, &a);
}

/* Only the record's ports and networks have an effect, but a keeper takes these from its workload.
 */
bool entrance_rule_for_workload(struct entrance_actor actor, const Fly__V1__App *app,
                                const Fly__V1__Workload *w, struct app_refusal *refusal)
{
    struct additions a = {actor, app, ENTRANCE_ADDED, refusal};

    for (size_t i = 0; i < w->n_links; i++) {
        if (!judge_if_new(&a, ENTRANCE_KIND(LINK), w->links[i]->name)) {
            return false;
        }
    }
    return !w->open || judge_if_new(&a, ENTRANCE_KIND(OPEN), "");
}

bool entrance_needs_notice(const Fly__V1__AppEntrance *entrance)
{
    return entrance->by_collaborator && !entrance->removed &&
           entrance->kind != ENTRANCE_KIND(LOOPBACK_PORT);
}
