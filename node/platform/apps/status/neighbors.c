#include "node/platform/apps/status/neighbors.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/access/entrances.h"
#include "node/platform/apps/host/launched.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/domains/core/record.h"

enum { AUTHORS_MAX = 512 };

struct survey {
    const struct front *f;
    const Fly__V1__App *app;
    Fly__V1__AppAddress *address;
    struct pool *pool;
};

static bool has_entrance(const Fly__V1__App *app, Fly__V1__AppEntranceKind kind, const char *name)
{
    return entrances_include(app->current, kind, name) ||
           (app->rollout != NULL && entrances_include(app->rollout->release, kind, name));
}

static const char *author_of(const Fly__V1__App *app, Fly__V1__AppEntranceKind kind,
                             const char *name)
{
    const Fly__V1__AppEntrance *entry = entrances_find(app->entrances, kind, name);

    return entry != NULL ? entry->by : "";
}

/* The entry with this key, or a new one; NULL: the list is full. */
static Fly__V1__AppNeighbor *neighbor(const struct survey *s, const char *owner, const char *name,
                                      const char *network)
{
    Fly__V1__AppAddress *address = s->address;

    for (size_t i = 0; i < address->n_neighbors; i++) {
        Fly__V1__AppNeighbor *known = address->neighbors[i];
        if (strcmp(known->name, name) == 0 && strcmp(known->owner, owner) == 0 &&
            strcmp(known->network, network) == 0) {
            return known;
        }
    }
    if (address->n_neighbors == NEIGHBORS_MAX) {
        return NULL;
    }
    if (address->neighbors == NULL) {
        address->neighbors =
            (Fly__V1__AppNeighbor **)pool_take(s->pool, NEIGHBORS_MAX, sizeof(void *));
    }
    Fly__V1__AppNeighbor *added = pool_message(s->pool, &fly__v1__app_neighbor__descriptor);
    added->name = pool_text(s->pool, name);
    added->owner = pool_text(s->pool, owner);
    added->network = pool_text(s->pool, network);
    address->neighbors[address->n_neighbors++] = added;
    return added;
}

/* The user whose app or VM the link reaches now; NULL: it leads nowhere. */
static const char *find_target(const struct front *f, const Fly__V1__App *from, const char *name)
{
    const struct app_table *t = &reconciler_of(f)->table;
    struct index_cursor cursor = names_find(f->config.platform->names, name);
    const char *found = NULL;

    for (const struct named_vm *vm;
         (vm = names_next(f->config.platform->names, name, &cursor)) != NULL;) {
        if (strcmp(vm->subject, from->owner) == 0) {
            return from->owner;
        }
        found = entrances_link_admits(from, name, vm->subject) ? vm->subject : found;
    }
    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        const Fly__V1__App *app = t->entries[i]->app;
        found = app_has_release(app) && entrances_link_admits(from, name, app->owner) ? app->owner
                                                                                      : found;
    }
    return found;
}

static bool add_target(void *survey, Fly__V1__AppEntranceKind kind, const char *name)
{
    const struct survey *s = survey;

    if (kind != ENTRANCE_KIND(LINK) || strcmp(name, s->app->name) == 0) {
        return true;
    }
    const Fly__V1__AppEntrance *link = entrances_find(s->app->entrances, kind, name);
    const char *user = find_target(s->f, s->app, name);
    const char *intended = link != NULL ? link->owner : s->app->owner;
    Fly__V1__AppNeighbor *target = neighbor(s, user != NULL ? user : intended, name, "");
    if (target == NULL) {
        return false;
    }
    const Fly__V1__App *app = apps_find(s->f, target->owner, name);
    target->is_target = true;
    target->by = pool_text(s->pool, link != NULL ? link->by : "");
    target->inbound = user != NULL && strcmp(user, s->app->owner) == 0;
    target->outbound =
        target->inbound ||
        (user != NULL && (!app_has_release(app) || has_entrance(app, ENTRANCE_KIND(OPEN), "")));
    return true;
}

static void add_source(const struct survey *s, const Fly__V1__App *other, bool is_own)
{
    const char *user = has_entrance(other, ENTRANCE_KIND(LINK), s->app->name)
                           ? find_target(s->f, other, s->app->name)
                           : NULL;
    Fly__V1__AppNeighbor *source = user != NULL && strcmp(user, s->app->owner) == 0
                                       ? neighbor(s, other->owner, other->name, "")
                                       : NULL;

    if (source == NULL) {
        return;
    }
    if (!source->is_target) {
        source->by = pool_text(s->pool, author_of(other, ENTRANCE_KIND(LINK), s->app->name));
    }
    source->is_source = source->inbound = true;
    source->outbound = source->outbound || is_own;
}

struct network_search {
    const struct survey *s;
    const Fly__V1__App *other;
};

static bool add_network(void *search, Fly__V1__AppEntranceKind kind, const char *name)
{
    const struct network_search *n = search;
    Fly__V1__AppNeighbor *member =
        kind == ENTRANCE_KIND(NETWORK) && has_entrance(n->other, kind, name)
            ? neighbor(n->s, n->other->owner, n->other->name, name)
            : NULL;

    if (member != NULL && !member->inbound) {
        member->inbound = member->outbound = true;
        member->by = pool_text(n->s->pool, author_of(n->s->app, kind, name));
    }
    return true;
}

static void add_other_apps(const struct survey *s)
{
    const Fly__V1__App *app = s->app;
    const bool is_open = has_entrance(app, ENTRANCE_KIND(OPEN), "");
    const bool is_project = app_target(app)->processes[0]->service != NULL;

    for (size_t i = 0; i < apps_count(s->f); i++) {
        const Fly__V1__App *other = apps_at(s->f, i);
        const bool is_own = strcmp(other->owner, app->owner) == 0;
        if (!app_has_release(other) || (!is_own && !is_open) ||
            strcmp(other->name, app->name) == 0) {
            continue;
        }
        add_source(s, other, is_own);
        if (is_own && is_project) {
            struct network_search search = {s, other};
            (void)entrances_visit(app_target(app), NULL, add_network, &search);
        }
    }
}

/* A link prefers its own user's app or VM to that of another user. */
static bool user_has_name(const struct front *f, const char *user, const char *name)
{
    struct index_cursor cursor = names_find(f->config.platform->names, name);

    for (const struct named_vm *vm;
         (vm = names_next(f->config.platform->names, name, &cursor)) != NULL;) {
        if (strcmp(vm->subject, user) == 0) {
            return true;
        }
    }
    return app_has_release(apps_find(f, user, name));
}

static void add_launched_vms(const struct survey *s, const Fly__V1__AppReport *report)
{
    for (size_t i = 0; i < report->n_linking_vms; i++) {
        const Fly__V1__AppKey *vm = report->linking_vms[i];
        const bool reaches = strcmp(vm->owner, s->app->owner) == 0 ||
                             (has_entrance(s->app, ENTRANCE_KIND(OPEN), "") &&
                              !user_has_name(s->f, vm->owner, s->app->name));
        Fly__V1__AppNeighbor *source = reaches ? neighbor(s, vm->owner, vm->name, "") : NULL;
        if (source != NULL) {
            source->by = source->is_target ? source->by : source->owner;
            source->is_vm = source->is_source = source->inbound = true;
        }
    }
}

static void add_authors(const struct survey *s, const Fly__V1__DomainRecord *r)
{
    Fly__V1__AppAddress *address = s->address;
    char name[DOMAIN_NAME_SIZE + ROUTE_PATH_MAX + 1];

    for (size_t i = 0; i < r->n_authors && address->n_domains < AUTHORS_MAX; i++) {
        const Fly__V1__DomainAuthor *author = r->authors[i];
        if (route_find(r, author->path) == NULL) {
            continue;
        }
        if (address->domains == NULL) {
            address->domains =
                (Fly__V1__AppEntrance **)pool_take(s->pool, AUTHORS_MAX, sizeof(void *));
        }
        Fly__V1__AppEntrance *entry = pool_message(s->pool, &fly__v1__app_entrance__descriptor);
        (void)snprintf(name, sizeof name, "%s%s", r->name,
                       strcmp(author->path, "/") != 0 ? author->path : "");
        entry->kind = ENTRANCE_KIND(DOMAIN);
        entry->name = pool_text(s->pool, name);
        entry->by = pool_text(s->pool, author->by);
        entry->time_ms = author->time_ms;
        entry->by_collaborator = author->by_collaborator;
        address->domains[address->n_domains++] = entry;
    }
}

void neighbors_describe(const struct front *f, const struct app_view *view,
                        Fly__V1__AppStatus *status, struct pool *pool)
{
    const Fly__V1__App *app = status->app;
    const struct domain_set *set = reconciler_of(f)->domains;
    struct survey s = {f, app, status->address, pool};

    if (!app_has_release(app)) {
        return;
    }
    (void)entrances_visit(app->current, NULL, add_target, &s);
    (void)entrances_visit(app->rollout != NULL ? app->rollout->release : NULL, NULL, add_target,
                          &s);
    add_other_apps(&s);
    for (size_t i = 0; i < view->report_count; i++) {
        add_launched_vms(&s, view->reports[i]);
    }
    for (size_t i = 0; set != NULL && i < set->count; i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        if (r->n_authors > 0 && domain_in_effect(&set->entries[i]) &&
            strcmp(r->app, app->name) == 0 && strcmp(r->owner, app->owner) == 0) {
            add_authors(&s, r);
        }
    }
}
