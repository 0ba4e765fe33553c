/*
 * cluster - what node/platform/domains does on each node: push, sync, changes and orders.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "tests/sim/domains/world.h"

enum { LOST_PUSHES = 100 }; /* per mille, with faults */

char *const world_names[NAMES] = {"example.org",     "*.example.org", "shop.example.org",
                                  "a.b.example.org", "example.net",   "notexample.org"};

static Fly__V1__DomainRecord *copy(const Fly__V1__DomainRecord *r)
{
    uint8_t packed[1024];

    FLY_CHECK(fly__v1__domain_record__get_packed_size(r) <= sizeof packed);
    return fly__v1__domain_record__unpack(NULL, fly__v1__domain_record__pack(r, packed), packed);
}

static void drop(Fly__V1__DomainRecord **r)
{
    if (*r != NULL) {
        fly__v1__domain_record__free_unpacked(*r, NULL);
    }
    *r = NULL;
}

static const Fly__V1__App *find_app(const void *node, const char *owner, const char *name)
{
    (void)owner;
    return &((const struct node *)node)->apps[name[0] - 'a'];
}

static void merge(struct node *n, const Fly__V1__DomainRecord *r)
{
    struct domain_entry *entry = domain_find(&n->set, r->name, r->owner, r->app);

    FLY_CHECK(domain_record_valid(r));
    if (entry != NULL && domain_record_compare(r, entry->record) <= 0) {
        return;
    }
    Fly__V1__DomainRecord *stored = copy(r);
    if (entry == NULL) {
        entry = &n->entries[domain_seek(&n->set, r->name, r->owner, r->app)];
        memmove(entry + 1, entry, (size_t)(n->entries + n->set.count++ - entry) * sizeof *entry);
        *entry = (struct domain_entry){.record = NULL};
    }
    drop(&entry->record);
    entry->record = stored;
    n->digest ^= entry->hash;
    entry->hash = stored->change_id * 31 + stored->step_id + stored->revision;
    n->digest ^= entry->hash;
    domain_resolve(&n->set, find_app, n);
}

static bool reaches(const struct node *a, const struct node *b)
{
    return a->up && b->up && a->side == b->side;
}

static void push(struct node *from, const Fly__V1__DomainRecord *r)
{
    struct world *w = from->world;
    Fly__V1__DomainRecord *sent = copy(r);

    for (size_t i = 0; i <= w->peers; i++) {
        struct node *to = &w->nodes[i];
        if (to == from ||
            (reaches(from, to) && !(w->faulty && fly_rng_chance(&w->rng, LOST_PUSHES)))) {
            merge(to, sent);
        }
    }
    drop(&sent);
}

bool cluster_knows_apps(const struct node *n)
{
    for (size_t i = 0; i < APPS; i++) {
        if (n->apps[i].revision != n->world->apps[i].revision) {
            return false;
        }
    }
    return true;
}

static void sync_records(struct node *n)
{
    struct world *w = n->world;

    for (size_t i = 0; i < w->peers; i++) {
        const struct node *peer = &w->nodes[i];
        for (size_t k = 0; reaches(n, peer) && n->digest != peer->digest && k < peer->set.count;
             k++) {
            merge(n, peer->entries[k].record);
        }
    }
    if (!cluster_knows_apps(n) && (!w->faulty || fly_rng_chance(&w->rng, 100))) {
        memcpy(n->apps, w->apps, sizeof n->apps);
        domain_resolve(&n->set, find_app, n);
    }
}

struct node *cluster_coordinator(struct world *w, unsigned side)
{
    for (size_t i = 0; i < w->peers; i++) {
        if (w->nodes[i].up && w->nodes[i].side == side) {
            return &w->nodes[i];
        }
    }
    return NULL;
}

static bool works_on(const void *user, const Fly__V1__DomainRecord *r)
{
    const struct node *n = user;
    const struct node *orderer = &n->world->nodes[r->order_node[0] - '0'];

    for (size_t i = 0; orderer == n && i < JOBS; i++) {
        if (n->jobs[i].begun != NULL && domain_record_compare(n->jobs[i].begun, r) == 0) {
            return true;
        }
    }
    return orderer != n && reaches(n, orderer) && orderer->generation == r->order_generation;
}

static struct order_view view_of(struct node *n)
{
    return (struct order_view){.wall_ms = n->world->now_ms + n->skew_ms,
                               .node = n->name,
                               .generation = n->generation,
                               .works_on = works_on,
                               .user = n};
}

/* For HTTP-01, the edge must answer with the account of the node that orders. */
static bool authority_accepts(const struct world *w, const Fly__V1__DomainRecord *begun)
{
    const struct node *edge = &w->nodes[w->peers];
    const struct domain_entry *entry =
        domain_find(&edge->set, begun->name, begun->owner, begun->app);

    for (size_t i = 0; i < NAMES; i++) {
        if (w->broken[i] && strcmp(world_names[i], begun->name) == 0) {
            return false;
        }
    }
    return begun->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS ||
           (edge->up && entry != NULL && domain_in_effect(entry) &&
            strcmp(entry->record->thumbprint, begun->order_node) == 0);
}

static void poll_job(struct node *n, struct job *job)
{
    struct world *w = n->world;
    const Fly__V1__DomainRecord *present =
        domain_find(&n->set, job->begun->name, job->begun->owner, job->begun->app)->record;
    Fly__V1__DomainCertificate c = FLY__V1__DOMAIN_CERTIFICATE__INIT;
    Fly__V1__DomainRecord next;

    if (!order_matters(present, job->begun)) {
        drop(&job->begun);
        return;
    }
    if (w->now_ms < job->ends_ms) {
        return;
    }
    const bool issued = authority_accepts(w, job->begun);
    const struct order_outcome outcome = {.certificate = issued ? &c : NULL,
                                          .pem = "pem",
                                          .error = "refused",
                                          .wall_ms = w->now_ms + n->skew_ms,
                                          .step_id = fly_rng_next(&w->rng)};
    c.not_before_ms = w->now_ms;
    c.not_after_ms = w->now_ms + LIFETIME_MS;
    w->counts->issued += issued;
    w->counts->failed += !issued;
    if (order_end(present, job->begun, &outcome, &next)) {
        push(n, &next);
    }
    drop(&job->begun);
}

static void coordinate(struct node *n)
{
    struct world *w = n->world;
    const struct order_view v = view_of(n);

    for (size_t i = 0; i < n->set.count; i++) {
        if (!n->entries[i].live && n->entries[i].record->removed_ms == 0) {
            const Fly__V1__DomainRecord tombstone =
                domain_tombstone(n->entries[i].record, v.wall_ms);
            w->counts->orphans++;
            push(n, &tombstone);
        }
    }
    for (const Fly__V1__DomainRecord *r = order_next(&n->set, &v); r != NULL;
         r = order_next(&n->set, &v)) {
        const Fly__V1__DomainRecord begun = order_begin(r, &v, n->name, fly_rng_next(&w->rng));
        struct job *job = n->jobs;
        while (job->begun != NULL) {
            FLY_CHECK(++job < n->jobs + JOBS);
        }
        check_order_begins(w, r);
        job->begun = copy(&begun);
        job->ends_ms = w->now_ms + (int64_t)fly_rng_below(&w->rng, 2 * MINUTE_MS);
        push(n, job->begun);
    }
}

void cluster_turn(struct world *w)
{
    for (size_t i = 0; i <= w->peers; i++) {
        struct node *n = &w->nodes[i];
        if (!n->up) {
            continue;
        }
        sync_records(n);
        for (size_t k = 0; k < JOBS; k++) {
            if (n->jobs[k].begun != NULL) {
                poll_job(n, &n->jobs[k]);
            }
        }
        if (cluster_coordinator(w, n->side) == n) {
            coordinate(n);
        }
    }
}

bool cluster_change(struct node *n, size_t app, const Fly__V1__ChangeDomainRequest *q, bool admin)
{
    const struct order_view v = view_of(n);
    char name[DOMAIN_NAME_SIZE];
    struct route_draft draft;
    struct domain_request request = {.q = q,
                                     .name = name,
                                     .app = &n->apps[app],
                                     .admin = admin,
                                     .wall_ms = v.wall_ms,
                                     .draft = &draft};
    struct domain_refusal why;
    Fly__V1__DomainRecord next;

    sync_records(n);
    FLY_CHECK(domain_change_check(q, admin, name, &why));
    const struct domain_entry *entry =
        domain_find(&n->set, name, request.app->owner, request.app->name);
    request.ordering = entry != NULL && order_is_running(entry->record, &v);
    if (request.app->current == NULL || !domain_change(&n->set, &request, &next, &why)) {
        return false;
    }
    push(n, &next);
    return true;
}

void cluster_crash(struct node *n)
{
    n->up = false;
    n->generation++;
    for (size_t i = 0; i < JOBS; i++) {
        n->world->counts->interrupted += n->jobs[i].begun != NULL;
        drop(&n->jobs[i].begun);
    }
}

void cluster_init(struct world *w)
{
    for (size_t i = 0; i <= w->peers; i++) {
        struct node *n = &w->nodes[i];
        n->world = w;
        n->name[0] = (char)('0' + i);
        n->up = true;
        n->skew_ms = (int64_t)fly_rng_below(&w->rng, 4000) - 2000;
        n->set.entries = n->entries;
        memcpy(n->apps, w->apps, sizeof n->apps);
    }
}

void cluster_fini(struct world *w)
{
    for (size_t i = 0; i <= w->peers; i++) {
        struct node *n = &w->nodes[i];
        for (size_t k = 0; k < JOBS; k++) {
            drop(&n->jobs[k].begun);
        }
        for (size_t k = 0; k < n->set.count; k++) {
            drop(&n->entries[k].record);
        }
    }
}
