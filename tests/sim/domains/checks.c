/*
 * checks - what must hold in every run. They use none of the core's rules for names or times.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/domains/world.h"

enum { HOURLY_ORDERS_MAX = 5, RELATED_NAMES = 4 };

static void require(const struct world *w, bool holds, const Fly__V1__DomainRecord *r,
                    const char *problem)
{
    if (!holds) {
        (void)fprintf(stderr, "%s of app %s: %s\nrepeat it with --seed %" PRIu64 " --seeds 1\n",
                      r->name, r->app, problem, w->seed);
        exit(1);
    }
}

static size_t name_index(const Fly__V1__DomainRecord *r)
{
    size_t i = 0;

    while (i + 1 < NAMES && strcmp(world_names[i], r->name) != 0) {
        i++;
    }
    return i;
}

struct claim *claim_of(struct world *w, const Fly__V1__DomainRecord *r)
{
    return &w->claims[(size_t)(r->app[0] - 'a') * NAMES + name_index(r)];
}

/* The first four names lie in example.org, and only the last two of those are unrelated. */
static bool overlap(size_t a, size_t b)
{
    return a == b || (a < RELATED_NAMES && b < RELATED_NAMES && (a < 2 || b < 2));
}

void check_order_begins(struct world *w, const Fly__V1__DomainRecord *r)
{
    struct claim *c = claim_of(w, r);
    size_t in_last_hour = 1;

    for (size_t i = 0; i < c->begun_count && i < RECENT; i++) {
        in_last_hour += w->now_ms - c->begun_ms[i] < HOUR_MS;
    }
    c->begun_ms[c->begun_count++ % RECENT] = w->now_ms;
    /* Peers that cannot hear each other back off separately, and a crash allows one more order. */
    require(w, in_last_hour <= (HOURLY_ORDERS_MAX + 1) * w->peers + 2, r, "too many orders");
    require(w,
            r->order_wanted || r->certificate == NULL ||
                w->now_ms - r->certificate->not_before_ms > LIFETIME_MS / 2,
            r, "renewed too early");
    if (w->faulty) {
        return;
    }
    require(w, w->counts->interrupted > 0 || in_last_hour <= HOURLY_ORDERS_MAX, r,
            "more than five orders in an hour");
    for (size_t i = 0; i < w->peers * JOBS; i++) {
        const Fly__V1__DomainRecord *other = w->nodes[i / JOBS].jobs[i % JOBS].begun;
        require(w, other == NULL || claim_of(w, other) != c || other->revision != r->revision, r,
                "two orders at once");
    }
}

static void check_node(struct world *w, const struct node *n)
{
    for (size_t i = 0; i < n->set.count; i++) {
        const Fly__V1__DomainRecord *a = n->entries[i].record;
        for (size_t k = 0; k < i && domain_in_effect(&n->entries[i]); k++) {
            const Fly__V1__DomainRecord *b = n->entries[k].record;
            if (domain_in_effect(&n->entries[k])) {
                require(w, strcmp(a->name, b->name) != 0, a, "two apps have it");
                require(w,
                        a->by_admin || b->by_admin || strcmp(a->owner, b->owner) == 0 ||
                            !overlap(name_index(a), name_index(b)),
                        a, "it overlaps another user's domain");
            }
        }
    }
}

static bool all_agree(const struct world *w)
{
    for (size_t i = 0; i <= w->peers; i++) {
        if (w->nodes[i].digest != w->nodes[0].digest || !cluster_knows_apps(&w->nodes[i])) {
            return false;
        }
    }
    return true;
}

void check_claims(struct world *w)
{
    const bool agree = all_agree(w);

    for (size_t i = 0; i <= w->peers; i++) {
        const struct node *n = &w->nodes[i];
        check_node(w, n);
        for (size_t k = 0; k < n->set.count; k++) {
            const struct domain_entry *entry = &n->entries[k];
            struct claim *c = claim_of(w, entry->record);
            require(w, !c->secure || domain_in_effect(entry), entry->record,
                    "its owner lost it without removing it");
            w->counts->conflicts |= entry->overruled_by != NULL;
            c->secure = c->secure || (agree && domain_in_effect(entry));
        }
    }
}

void check_certificates(struct world *w)
{
    const struct node *edge = &w->nodes[w->peers];

    for (size_t i = 0; i < edge->set.count; i++) {
        const Fly__V1__DomainRecord *r = edge->entries[i].record;
        if (domain_in_effect(&edge->entries[i]) && domain_uses_acme(r) &&
            !w->broken[name_index(r)]) {
            require(w, r->certificate != NULL, r, "the edge has no certificate");
            require(w, r->certificate->not_after_ms - w->now_ms > LIFETIME_MS / 8, r,
                    "the edge's certificate was not renewed in time");
        }
    }
}

void check_end(struct world *w)
{
    const struct node *edge = &w->nodes[w->peers];

    for (size_t i = 0; i < edge->set.count; i++) {
        const struct domain_entry *entry = &edge->entries[i];
        const Fly__V1__DomainRecord *r = entry->record;
        const struct claim *c = claim_of(w, r);
        require(w, all_agree(w), r, "the nodes differ at the end");
        require(w, entry->live || (r->removed_ms != 0 && r->pem[0] == '\0'), r,
                "its key outlived its app");
        require(w, !entry->live || r->app_generation == w->apps[r->app[0] - 'a'].generation, r,
                "it outlived its app");
        require(w, !c->wanted || entry->live, r, "an acknowledged domain is gone");
        require(w, !c->removed || !entry->live, r, "a removed domain is back");
    }
}
