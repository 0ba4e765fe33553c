/* entrances - turns the entrances that collaborators have added into events for the webhook. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/access/rule.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/domains/domains.h"
#include "node/platform/monitoring/alerts/parts.h"

struct addition {
    const char *owner;
    const char *app;
    const char *by;
    int64_t time_ms; /* the entrances of one change have the same time, and get one event */
    const char *what;
    const char *name;
};

static bool announce(struct notify *n, const struct addition *a)
{
    char key[ALERT_KEY_SIZE];
    char summary[ALERT_TEXT_SIZE];
    char fix[ALERT_TEXT_SIZE];

    if (!notify_is_news(n, a->time_ms)) {
        return false;
    }
    (void)snprintf(key, sizeof key, ALERT_ENTRANCE_PREFIX "%.63s/%.63s/%" PRId64, a->owner, a->app,
                   a->time_ms);
    (void)snprintf(summary, sizeof summary,
                   "%.32s, a collaborator, opened %.32s's app %.40s: %.32s%.80s", a->by, a->owner,
                   a->app, a->what, a->name);
    (void)snprintf(fix, sizeof fix, "flyrpc apps show %.63s", a->app);
    return alerts_announce(n->alerts, &(struct alert_problem){key, summary, fix, true}, a->time_ms);
}

static bool announce_app(struct notify *n, const Fly__V1__App *app)
{
    bool changed = false;

    for (size_t i = 0; app_has_release(app) && app->entrances != NULL && i < app->entrances->n_list;
         i++) {
        const Fly__V1__AppEntrance *e = app->entrances->list[i];
        const char *what = e->kind == ENTRANCE_KIND(PORT) ? "port "
                           : e->kind == ENTRANCE_KIND(HOST_NETWORK)
                               ? "its host's network"
                               : "its name and automatic ports";
        const struct addition addition = {app->owner, app->name, e->by, e->time_ms, what, e->name};
        changed = (entrance_needs_notice(e) && announce(n, &addition)) || changed;
    }
    return changed;
}

static bool announce_domain(struct notify *n, const Fly__V1__DomainRecord *r)
{
    char name[DOMAIN_NAME_SIZE + ROUTE_PATH_MAX + 1];
    bool changed = false;

    for (size_t i = 0; i < r->n_authors; i++) {
        const Fly__V1__DomainAuthor *author = r->authors[i];
        const struct addition addition = {r->owner,        r->app,    author->by,
                                          author->time_ms, "domain ", name};
        (void)snprintf(name, sizeof name, "%s%s", r->name,
                       strcmp(author->path, "/") != 0 ? author->path : "");
        changed = (author->by_collaborator && announce(n, &addition)) || changed;
    }
    return changed;
}

bool entrances_announce(struct notify *n)
{
    const struct domain_set *set = domains_known(n->f);
    bool changed = false;

    for (size_t i = 0; i < apps_count(n->f); i++) {
        changed = announce_app(n, apps_at(n->f, i)) || changed;
    }
    for (size_t i = 0; i < set->count; i++) {
        changed = announce_domain(n, set->entries[i].record) || changed;
    }
    return changed;
}
