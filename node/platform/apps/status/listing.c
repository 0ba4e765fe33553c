#include "node/platform/apps/status/listing.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/decide/status.h"
#include "node/platform/apps/core/health/database_health.h"
#include "node/platform/apps/core/standby/links.h"
#include "node/platform/apps/core/survival/survival.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/apps/records/app_ports.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/status/neighbors.h"
#include "proto/base/check.h"
#include "proto/model/app/app_life.h"

enum { REPLICA_BYTES = 400, CURSOR_SIZE = FLY_NAME_SIZE + FLY_SUBJECT_SIZE };

/* --- survival --- */

/* The verdicts of one gather. Each app gets one dry run, however many apps link to it. */
struct survival_cache {
    struct {
        const Fly__V1__App *app;
        struct app_survival verdict;
    } * entries[GATHER_KEYS_MAX];
    size_t count;
};

static struct survival_round current_round; /* of the gather whose cache was made last */

/* A link leads to the owner's app of that name, or else perhaps to another user's. */
static const Fly__V1__App *link_target(const void *table, const char *name, const char *owner)
{
    const struct app_table *t = table;
    const Fly__V1__App *found = NULL;

    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        const Fly__V1__App *app = t->entries[i]->app;
        if (app_has_release(app) && (found == NULL || strcmp(app->owner, owner) == 0)) {
            found = app;
        }
    }
    return found;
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

/* A database counts as protected while its app's protection covers it. */
static Fly__V1__App with_protection(const struct reconciler *r, const Fly__V1__App *app)
{
    const struct app_catalog catalog = table_catalog(&r->table);
    const Fly__V1__App *protector = unit_protector(&catalog, app);
    Fly__V1__App copy = *app;

    copy.protection = protector != NULL ? protector->protection : app->protection;
    return copy;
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
    const Fly__V1__App judged = with_protection(r, app);
    return survival_judge(&cache->entries[at]->verdict, &current_round, &judged, &view);
}

static void add_linked_vms(const struct reconciler *r, const Fly__V1__App *app,
                           struct app_survival *survival)
{
    const struct names *names = r->f->config.platform->names;

    for (size_t i = 0; i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        for (size_t k = 0; p->count > 0 && k < p->n_links; k++) {
            struct index_cursor cursor = names_find(names, p->links[k]);
            if (link_target(&r->table, p->links[k], app->owner) != NULL ||
                strcmp(p->links[k], app->name) == 0) {
                continue;
            }
            if (names_next(names, p->links[k], &cursor) != NULL) {
                survival_add_linked_vm(survival, p->links[k]);
            } else {
                survival_add_missing_link(survival, p->links[k]);
            }
        }
    }
}

/* Work on an own database is work on its app, for which a client can wait. */
static void add_link(const struct reconciler *r, const Fly__V1__App *via,
                     const Fly__V1__App *target, const Fly__V1__AppSurvival *verdict,
                     struct app_survival *survival)
{
    const Fly__V1__App judged = with_protection(r, target);
    const struct app_catalog catalog = table_catalog(&r->table);
    const Fly__V1__App *owner = databases_owner(&catalog, target);

    survival_add_link(survival, via == target ? &judged : via, &judged,
                      app_has_release(owner) ? owner->name : target->name, verdict);
    if (via != target || judged.protection == target->protection) {
        return;
    }
    if (!verdict->survives) {
        survival->pb.activity = verdict->activity;
        survival->pb.percent = verdict->percent;
    } else if (verdict->sync == STANDBY_SYNC(STALE)) { /* it has yet to join the app's group */
        survival->pb.activity = "preparing";
    }
}

/* The result is in the gather's pool; NULL: the app has no live release. All calls for one gather
 * must be in one turn of the loop. */
static Fly__V1__AppSurvival *judge_survival(struct reconciler *r, struct gather *g,
                                            const Fly__V1__App *app, const struct app_view *view)
{
    struct app_survival *survival = pool_take(&g->pool, 1, sizeof *survival);
    struct linked_apps linked;

    if (g->survival == NULL) {
        begin_round(r, g);
    }
    const Fly__V1__App judged = with_protection(r, app);
    if (survival_judge(survival, &current_round, &judged, view) == NULL) {
        return NULL;
    }
    add_linked_vms(r, app, survival);
    links_follow(app, link_target, &r->table, &linked);
    for (size_t i = 0; i < linked.count && survival->pb.survives; i++) {
        if (linked.apps[i]->current == NULL) {
            continue; /* its first release is rolling out, so nothing depends on it yet */
        }
        const Fly__V1__AppSurvival *verdict = judge_target(r, g, linked.apps[i]);
        if (verdict != NULL) {
            add_link(r, linked.via[i], linked.apps[i], verdict, survival);
        }
        add_linked_vms(r, linked.apps[i], survival);
        linked.incomplete = linked.incomplete || verdict == NULL;
    }
    if (linked.incomplete) {
        survival_add_unchecked_links(survival);
    }
    return &survival->pb;
}

/* --- the apps to ask about --- */

/* The apps of a reply, and those that they link to. */
struct page {
    const Fly__V1__App *apps[GATHER_KEYS_MAX];
    size_t count;
    size_t size; /* of a reply about all of them, roughly */
};

/* False: the page is full. */
static bool add_to_page(const struct reconciler *r, struct page *page, const Fly__V1__App *app)
{
    for (size_t i = 0; i < page->count; i++) {
        if (page->apps[i] == app) {
            return true;
        }
    }
    if (page->count == GATHER_KEYS_MAX || page->size > PAGE_BYTES) {
        return false;
    }
    page->size += table_find(&r->table, app->name, app->owner)->size + app->n_slots * REPLICA_BYTES;
    page->apps[page->count++] = app;
    return true;
}

/* False: the page lacks the app, or some that it links to. */
static bool add_with_links(const struct reconciler *r, struct page *page, const Fly__V1__App *app)
{
    struct linked_apps linked;
    bool fits = add_to_page(r, page, app);

    links_follow(app, link_target, &r->table, &linked);
    for (size_t i = 0; i < linked.count && fits; i++) {
        fits = add_to_page(r, page, linked.apps[i]);
    }
    return fits;
}

static void ask_about_page(struct gather *g, const struct page *page)
{
    for (size_t i = 0; i < page->count && g->key_count < GATHER_KEYS_MAX; i++) {
        if (!gather_has(g, page->apps[i])) {
            gather_add(g, page->apps[i]->name, page->apps[i]->owner);
        }
    }
}

bool listing_includes(const Fly__V1__App *app, const struct gate_peer *user)
{
    return app_has_release(app) ||
           (user != NULL && app_is_pending(app) && (app->created || apps_may_change(app, user)));
}

char *listing_page(struct reconciler *r, struct gather *g, const char *after,
                   const struct gate_peer *user)
{
    const struct app_table *t = &r->table;
    const char *slash = strchr(after, '/');
    char *next = pool_take(&g->pool, 1, CURSOR_SIZE);
    char name[FLY_NAME_SIZE];
    struct page page = {.count = 0};

    g->with_edges = g->with_linking_vms = true;
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(after, "/"), after);
    for (size_t i = table_seek(t, name, slash != NULL ? slash + 1 : ""); i < t->count; i++) {
        const Fly__V1__App *app = t->entries[i]->app;
        if (!listing_includes(app, user)) {
            continue;
        }
        const struct page before = page;
        if (!add_with_links(r, &page, app) && before.count > 0) {
            page = before;
            (void)snprintf(next, CURSOR_SIZE, "%s/%s", app->name, app->owner);
            break;
        }
        gather_add(g, app->name, app->owner);
    }
    g->listed_count = g->key_count;
    ask_about_page(g, &page);
    return next;
}

void listing_one(struct reconciler *r, struct gather *g, const char *name, const char *owner)
{
    const struct app_table *t = &r->table;
    struct page page = {.count = 0};

    g->with_edges = g->with_linking_vms = true;
    gather_add(g, name, owner);
    g->listed_count = g->key_count;
    for (size_t i = table_seek(t, name, "");
         i < t->count && strcmp(t->entries[i]->app->name, name) == 0; i++) {
        if (app_has_release(t->entries[i]->app)) {
            (void)add_with_links(r, &page, t->entries[i]->app);
        }
    }
    ask_about_page(g, &page);
}

/* --- the status --- */

/* Only this edge knows under which name it serves a replica. */
static void add_url(const struct reconciler *r, Fly__V1__Vm *pb, struct pool *pool)
{
    struct vm vm = {.state = (enum vm_state)pb->state,
                    .want = (enum vm_want)pb->want,
                    .workload = {{1}},
                    .seen = {.port = (uint16_t)pb->port, .healthy = pb->healthy}};
    struct vm_place *place = pool_take(pool, 1, sizeof *place);

    if (vmid_parse(pb->id, &vm.id) && fly_copy_string(vm.name, sizeof vm.name, pb->name) &&
        fly_copy_string(vm.subject, sizeof vm.subject, pb->subject)) {
        ingress_find(r->f->config.platform->ingress, &vm, place);
        pb->url = place->url;
        pb->url_lack = place->lack;
        pb->url_waits = place->waits;
    }
}

static char **names_of(const struct database_list *list, struct pool *pool)
{
    char **names = (char **)pool_take(pool, list->count + 1, sizeof(char *));

    for (size_t i = 0; i < list->count; i++) {
        names[i] = pool_text(pool, list->apps[i]->name);
    }
    return names;
}

static void add_databases(const struct reconciler *r, Fly__V1__AppStatus *status, struct pool *pool)
{
    const struct app_catalog catalog = table_catalog(&r->table);
    const Fly__V1__App *owner = databases_owner(&catalog, status->app);
    const Fly__V1__App *protector = unit_protector(&catalog, status->app);
    struct app_databases databases;
    struct database_list users;

    databases_of_app(&catalog, status->app, &databases);
    status->databases = names_of(&databases.own, pool);
    status->n_databases = databases.own.count;
    status->shared_databases = names_of(&databases.shared, pool);
    status->n_shared_databases = databases.shared.count;
    databases_clients(&catalog, status->app, &users);
    status->database_users = names_of(&users, pool);
    status->n_database_users = users.count;
    status->database_of = pool_text(pool, app_is_listed(owner) ? owner->name : "");
    status->inherited_protection = protector != NULL ? protector->protection : NULL;
}

/* The apps' records know nothing of launched VMs, and a unit has only its owner's apps. */
static void add_other_database_users(Fly__V1__AppStatus *status, struct pool *pool)
{
    const Fly__V1__AppAddress *address = status->address;

    if (databases_kind(status->app) == NULL) {
        return;
    }
    char **users = (char **)pool_take(pool, status->n_database_users + address->n_neighbors + 1,
                                      sizeof(char *));
    memcpy((void *)users, (const void *)status->database_users,
           status->n_database_users * sizeof(char *));
    status->database_users = users;
    for (size_t i = 0; i < address->n_neighbors; i++) {
        const Fly__V1__AppNeighbor *other = address->neighbors[i];
        if (other->is_source && (other->is_vm || strcmp(other->owner, status->app->owner) != 0)) {
            char name[2 * FLY_NAME_SIZE];
            (void)snprintf(name, sizeof name, "%s/%s", other->owner, other->name);
            users[status->n_database_users++] = pool_text(pool, name);
        }
    }
}

/* app_status_fill lends each replica the name of its process, which the replies must not free. */
static void forget_processes(const struct app_view *view)
{
    for (size_t i = 0; i < view->replica_count; i++) {
        view->replicas[i]->process = (char *)(uintptr_t)protobuf_c_empty_string;
    }
}

static void judge_databases(struct reconciler *r, struct gather *g,
                            const struct database_list *list, struct app_status *status)
{
    static struct app_status database; /* the loop's thread only */

    for (size_t i = 0; i < list->count; i++) {
        if (app_has_release(status->pb.app) && gather_has(g, list->apps[i])) {
            const struct app_view view = gather_view(r, g, list->apps[i]);
            app_status_fill(&database, list->apps[i], &view);
            database_health_add(&status->health, &status->pb, &database.pb);
            forget_processes(&view);
        }
    }
}

static void *to_pool(void *pool, size_t size)
{
    return pool_take(pool, 1, size);
}

static void leave_in_pool(void *pool, void *pointer)
{
    (void)pool;
    (void)pointer;
}

Fly__V1__AppStatus *listing_status(struct reconciler *r, struct gather *g, const char *name,
                                   const char *owner)
{
    static struct app_status status; /* the loop's thread only */
    const struct app_entry *entry = table_find(&r->table, name, owner);
    ProtobufCAllocator allocator = {to_pool, leave_in_pool, &g->pool};
    struct app_draft *d = r->draft;

    if (entry != NULL) {
        draft_begin(d, entry->app);
    } else {
        draft_begin_empty(d, owner, name);
    }
    const struct app_view view = gather_view(r, g, &d->app);
    if (app_is_unmanaged(&d->app)) {
        const size_t events = d->app.n_history;
        adopt_now(d, &view);
        d->app.unmanaged = true;
        d->app.history = entry != NULL ? entry->app->history : NULL;
        d->app.n_history = events;
    }
    app_status_fill(&status, &d->app, &view);
    struct app_databases databases;
    databases_of_app(&view.catalog, &d->app, &databases);
    judge_databases(r, g, &databases.own, &status);
    judge_databases(r, g, &databases.shared, &status);
    status.pb.survival = judge_survival(r, g, &d->app, &view);
    uint8_t *packed = pool_take(&g->pool, 1, fly__v1__app_status__get_packed_size(&status.pb));
    const size_t size = fly__v1__app_status__pack(&status.pb, packed);
    forget_processes(&view);
    Fly__V1__AppStatus *copy = fly__v1__app_status__unpack(&allocator, size, packed);
    FLY_CHECK(copy != NULL);
    for (size_t i = 0; i < copy->n_replicas; i++) {
        add_url(r, copy->replicas[i]->vm, &g->pool);
    }
    add_databases(r, copy, &g->pool);
    copy->address = app_ports_address(r->f, copy->app, &g->pool);
    app_ports_add_audience(r->f, copy, &g->pool);
    neighbors_describe(r->f, &view, copy, &g->pool);
    add_other_database_users(copy, &g->pool);
    return copy;
}
