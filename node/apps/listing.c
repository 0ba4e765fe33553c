#include "node/apps/listing.h"

#include <stdio.h>
#include <string.h>

#include "node/apps/app_ports.h"
#include "node/apps/core/adopt.h"
#include "node/apps/core/decide/status.h"
#include "proto/base/check.h"

enum { REPLICA_BYTES = 400, CURSOR_SIZE = FLY_NAME_SIZE + FLY_SUBJECT_SIZE };

char *listing_page(struct reconciler *r, struct gather *g, const char *after)
{
    const struct app_table *t = &r->table;
    const char *slash = strchr(after, '/');
    char *next = pool_take(&g->pool, 1, CURSOR_SIZE);
    char name[FLY_NAME_SIZE];
    size_t size = 0;

    g->with_edges = true;
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(after, "/"), after);
    for (size_t i = table_seek(t, name, slash != NULL ? slash + 1 : ""); i < t->count; i++) {
        const struct app_entry *entry = t->entries[i];
        if (!app_exists(entry->app)) {
            continue;
        }
        if (g->key_count == GATHER_KEYS_MAX || size > PAGE_BYTES) {
            (void)snprintf(next, CURSOR_SIZE, "%s/%s", entry->app->name, entry->app->owner);
            break;
        }
        gather_add(g, entry->app->name, entry->app->owner);
        size += entry->size + entry->app->n_slots * REPLICA_BYTES;
    }
    return next;
}

/* Only this edge knows under which name it serves a replica. */
static void add_url(const struct reconciler *r, Fly__V1__Vm *pb, struct pool *pool)
{
    struct vm vm = {.state = (enum vm_state)pb->state,
                    .want = (enum vm_want)pb->want,
                    .workload = {{1}},
                    .seen = {.port = (uint16_t)pb->port, .healthy = pb->healthy}};
    struct ingress_place *place = pool_take(pool, 1, sizeof *place);

    if (vmid_parse(pb->id, &vm.id) && fly_copy_string(vm.name, sizeof vm.name, pb->name) &&
        fly_copy_string(vm.subject, sizeof vm.subject, pb->subject)) {
        ingress_find(r->f->config.ingress, &vm, place);
        pb->url = place->url;
        pb->url_lack = place->lack;
        pb->url_waits = place->waits;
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

/* A link leads to the owner's app of that name, or else to another user's. */
static const Fly__V1__App *link_target(const struct app_table *t, const char *name,
                                       const char *owner)
{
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

static void judge_links(const struct app_table *t, const Fly__V1__App *app,
                        struct app_survival *survival)
{
    for (size_t i = 0; i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        for (size_t k = 0; p->count > 0 && k < p->n_links; k++) {
            const Fly__V1__App *target = link_target(t, p->links[k], app->owner);
            if (target != NULL) {
                survival_judge_link(survival, target);
            }
        }
    }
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
    if (status.pb.survival != NULL) {
        judge_links(&r->table, &d->app, &status.survival);
    }
    uint8_t *packed = pool_take(&g->pool, 1, fly__v1__app_status__get_packed_size(&status.pb));
    const size_t size = fly__v1__app_status__pack(&status.pb, packed);
    for (size_t i = 0; i < view.replica_count; i++) { /* the replies must not free this */
        view.replicas[i]->process = (char *)(uintptr_t)protobuf_c_empty_string;
    }
    Fly__V1__AppStatus *copy = fly__v1__app_status__unpack(&allocator, size, packed);
    FLY_CHECK(copy != NULL);
    for (size_t i = 0; i < copy->n_replicas; i++) {
        add_url(r, copy->replicas[i]->vm, &g->pool);
    }
    copy->address = app_ports_address(r->f, copy->app, &g->pool);
    app_ports_add_audience(r->f, copy, &g->pool);
    return copy;
}
