/*
 * feature - the role that tells an app's status. Any node can take it: an edge for a user's read,
 * and the coordinator before a decision. The node asks every host (gather.h), because the records
 * say only what should run.
 *
 * A scrape of the metrics cannot wait for the hosts. A coordinator that serves metrics therefore
 * keeps the latest status of every app, and this file refreshes it.
 */
#include "node/platform/apps/status/listing.h"
#include "node/platform/apps/status/status.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { PAUSE_MS = 1000, REFRESH_MS = 15000 };

extern const struct feature app_status_feature;

struct status_state {
    struct gather gather;
    char next[FLY_NAME_SIZE + FLY_SUBJECT_SIZE]; /* empty: the next page is the first */
    bool gathering;
    uint64_t version;
    int64_t ended_ms; /* of the latest page; 0: no status is kept */
};

static void on_page(struct reconciler *r, struct gather *g)
{
    struct status_state *s = FLY_CONTAINER(g, struct status_state, gather);

    for (size_t i = 0; i < g->listed_count && !r->closed; i++) {
        struct app_entry *entry = table_find(&r->table, g->keys[i]->name, g->keys[i]->owner);
        Fly__V1__AppStatus *status = listing_status(r, g, g->keys[i]->name, g->keys[i]->owner);
        status->n_replicas = status->app->n_history = status->app->n_slots = 0;
        message_free(entry->summary);
        entry->summary = message_copy(&status->base);
    }
    gather_free(g);
    s->gathering = false;
    s->ended_ms = fly_clock_boot_ms();
}

static void forget(struct front *f)
{
    const struct app_table *t = &reconciler_of(f)->table;
    struct status_state *s = feature_state(f, &app_status_feature);

    if (s->ended_ms == 0) {
        return;
    }
    for (size_t i = 0; i < t->count; i++) {
        message_free(t->entries[i]->summary);
        t->entries[i]->summary = NULL;
    }
    *s = (struct status_state){0};
}

static void tick(struct front *f, struct owner_now now)
{
    struct reconciler *r = reconciler_of(f);
    struct status_state *s = feature_state(f, &app_status_feature);

    if (!reconciler_is_active(r) || s->gathering) {
        return;
    }
    if (!r->coordinates || !f->exports_metrics || r->table.count == 0) {
        forget(f);
        return;
    }
    const uint64_t version =
        r->table.changes + r->members_version + names_version(r->f->config.platform->names);
    if (s->next[0] == '\0') {
        if (now.boot_ms - s->ended_ms < (version != s->version ? PAUSE_MS : REFRESH_MS)) {
            return;
        }
        s->version = version;
    }
    (void)fly_copy_string(s->next, sizeof s->next, listing_page(r, &s->gather, s->next, NULL));
    s->gathering = true;
    gather_begin(r, &s->gather, on_page);
}

void apps_status_each(const struct front *f,
                      void (*each)(void *user, const Fly__V1__AppStatus *status), void *user)
{
    const struct reconciler *r = reconciler_of(f);

    for (size_t i = 0; i < r->table.count && r->coordinates; i++) {
        const struct app_entry *entry = r->table.entries[i];
        if (entry->summary != NULL && app_has_release(entry->app)) {
            each(user, entry->summary);
        }
    }
}

const struct feature app_status_feature = {
    .state_size = sizeof(struct status_state),
    .tick = tick,
    .destroy = forget,
};
