#include "node/platform/domains/permissions.h"

#include <string.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/core/access.h"
#include "node/platform/domains/parts.h"
#include "node/platform/domains/view.h"

struct entrance_actor domains_actor(const struct gate_peer *user)
{
    return (struct entrance_actor){user->subject, (user->scopes & TOKEN_SCOPE_ADMIN) != 0};
}

bool domains_is_in_region(struct rpc_call *call, const struct gate_peer *user,
                          const Fly__V1__App *app)
{
    return user->region[0] == '\0' ||
           (app_has_release(app) && strcmp(app_target(app)->region, user->region) == 0) ||
           front_may_be_in(call, user, "");
}

/* `r` is a claim that would lose something to `app`. */
static bool may_take(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                     const char *name, const Fly__V1__DomainRecord *r)
{
    Fly__V1__App loser = FLY__V1__APP__INIT;
    const struct entrance_change change = {&loser, ENTRANCE_TAKEN, ENTRANCE_KIND(DOMAIN), name};
    struct app_refusal why;

    loser.name = r->app;
    loser.owner = r->owner;
    if (!entrance_rule(domains_actor(user), &change, &why)) {
        front_turn_away(call, why.status, why.reason, false, why.hint, "%s", why.text);
        return false;
    }
    return domains_is_in_region(call, user, apps_find(f, r->owner, r->app));
}

/* domain_change refuses what belongs to another owner. */
static bool is_of_sibling(const Fly__V1__DomainRecord *r, const Fly__V1__App *app)
{
    return r != NULL && strcmp(r->owner, app->owner) == 0 && strcmp(r->app, app->name) != 0;
}

/* A route takes the requests of its path. It also gets the cookies of the name's other apps, and
 * decides on their certificate, which their own collaborators may do. */
bool domains_may_add_route(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                           const char *name, const Fly__V1__App *app,
                           const Fly__V1__ChangeDomainRequest *q)
{
    const struct domain_set *set = domains_view(domains_of(f));
    char path[ROUTE_PATH_MAX + 1];

    (void)route_path_parse(q->path, path);
    const Fly__V1__DomainRecord *serving = domain_serving(set, name, path);
    if (is_of_sibling(serving, app) && !may_take(f, call, user, name, serving)) {
        return false;
    }
    for (size_t i = domain_seek(set, name, "", ""); domain_is_at(set, i, name); i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        if (!domain_in_effect(&set->entries[i]) || !is_of_sibling(r, app)) {
            continue;
        }
        const Fly__V1__App *other = apps_find(f, r->owner, r->app);
        if (other != NULL && apps_may_change(other, user) ? !domains_is_in_region(call, user, other)
                                                          : !may_take(f, call, user, name, r)) {
            return false;
        }
    }
    return true;
}

bool domains_may_restore(struct rpc_call *call, const struct gate_peer *user,
                         const Fly__V1__App *app)
{
    const bool owns = entrance_actor_owns(domains_actor(user), app);

    if (!owns) {
        front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "ask the app's owner or an admin",
                        "a collaborator cannot restore anything from %s's trash", app->owner);
    }
    return owns;
}
