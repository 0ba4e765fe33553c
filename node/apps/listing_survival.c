#include "node/apps/listing_survival.h"

#include <string.h>

#include "node/apps/core/standby/survival.h"

/* The verdicts of one gather. Each app gets one dry run, however many apps link to it. */
struct survival_cache {
    struct {
        const Fly__V1__App *app;
        struct app_survival verdict;
    } * entries[GATHER_KEYS_MAX];
    size_t count;
};

static struct survival_round current_round; /* of the gather whose cache was made last */

/* A link leads to the owner's app of that name, or else to another user's. */
static const Fly__V1__App *link_target(const void *table, const char *name, const char *owner)
{
    const struct app_table *t = table;
    const Fly__V1__App *found = NULL;

    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        const Fly__V1__App *app = t->entries[i]->app;
        if (app_exists(app) && (found == NULL || strcmp(app->owner, owner) == 0)) {
            found = app;
        }
    }
    return found;
}

void listing_linked_apps(const struct reconciler *r, const Fly__V1__App *app,
                         struct linked_apps *out)
{
    links_follow(app, link_target, &r->table, out);
}

static void begin_round(const struct reconciler *r, struct gather *g)
{
    const Fly__V1__App **apps =
        (const Fly__V1__App **)pool_take(&g->pool, r->table.count, sizeof(void *));

    for (size_t i = 0; i < r->table.count; i++) {
        apps[i] = r->table.entries[i]->app;
    }
    survival_begin(&current_round, apps, r->table.count);
    g->survival = pool_take(&g->pool, 1, sizeof *g->survival);
}

/* The verdict on a linked app without its own links; NULL: the gather has not asked about it. */
static const Fly__V1__AppSurvival *judge_target(struct reconciler *r, struct gather *g,
                                                const Fly__V1__App *app)
{
    struct survival_cache *cache = g->survival;

    for (size_t i = 0; i < cache->count; i++) {
        if (cache->entries[i]->app == app) {
            return &cache->entries[i]->verdict.pb;
        }
    }
    if (cache->count == GATHER_KEYS_MAX || !gather_has(g, app)) {
        return NULL;
    }
    const struct app_view view = gather_view(r, g, app);
    const size_t at = cache->count++;
    cache->entries[at] = pool_take(&g->pool, 1, sizeof *cache->entries[at]);
    cache->entries[at]->app = app;
    return survival_judge(&cache->entries[at]->verdict, &current_round, app, &view);
}

static void add_linked_vms(const struct reconciler *r, const Fly__V1__App *app,
                           struct app_survival *survival)
{
    const struct names *names = r->f->config.names;

    for (size_t i = 0; i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        for (size_t k = 0; p->count > 0 && k < p->n_links; k++) {
            struct index_cursor cursor = names_find(names, p->links[k]);
            if (link_target(&r->table, p->links[k], app->owner) == NULL &&
                strcmp(p->links[k], app->name) != 0 &&
                names_next(names, p->links[k], &cursor) != NULL) {
                survival_add_linked_vm(survival, p->links[k]);
            }
        }
    }
}

Fly__V1__AppSurvival *listing_survival(struct reconciler *r, struct gather *g,
                                       const Fly__V1__App *app, const struct app_view *view)
{
    struct app_survival *survival = pool_take(&g->pool, 1, sizeof *survival);
    struct linked_apps linked;

    if (g->survival == NULL) {
        begin_round(r, g);
    }
    if (survival_judge(survival, &current_round, app, view) == NULL) {
        return NULL;
    }
    add_linked_vms(r, app, survival);
    listing_linked_apps(r, app, &linked);
    for (size_t i = 0; i < linked.count && survival->pb.survives; i++) {
        if (linked.apps[i]->current == NULL) {
            continue; /* its first release is rolling out, so nothing depends on it yet */
        }
        const Fly__V1__AppSurvival *verdict = judge_target(r, g, linked.apps[i]);
        if (verdict != NULL) {
            survival_add_link(survival, linked.via[i], linked.apps[i], verdict);
        }
        add_linked_vms(r, linked.apps[i], survival);
        linked.incomplete = linked.incomplete || verdict == NULL;
    }
    if (linked.incomplete) {
        survival_add_unchecked_links(survival);
    }
    return &survival->pb;
}
