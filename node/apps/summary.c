#include "node/apps/summary.h"

#include <stdlib.h>

#include "node/apps/listing.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { PAUSE_MS = 1000, REFRESH_MS = 15000 };

struct summary {
    struct gather gather;
    char next[FLY_NAME_SIZE + FLY_SUBJECT_SIZE]; /* empty: the next page is the first */
    bool gathering;
    uint64_t version;
    int64_t ended_ms;
};

static void on_page(struct reconciler *r, struct gather *g)
{
    for (size_t i = 0; i < g->listed_count && !r->closed; i++) {
        struct app_entry *entry = table_find(&r->table, g->keys[i]->name, g->keys[i]->owner);
        Fly__V1__AppStatus *status = listing_status(r, g, g->keys[i]->name, g->keys[i]->owner);
        status->n_replicas = status->app->n_history = status->app->n_slots = 0;
        message_free(entry->summary);
        entry->summary = message_copy(&status->base);
    }
    gather_free(g);
    r->summary->gathering = false;
    r->summary->ended_ms = fly_clock_boot_ms();
}

static void forget(struct reconciler *r)
{
    for (size_t i = 0; i < r->table.count; i++) {
        message_free(r->table.entries[i]->summary);
        r->table.entries[i]->summary = NULL;
    }
    free(r->summary);
    r->summary = NULL;
}

void summary_turn(struct reconciler *r, int64_t now_ms)
{
    const bool wanted = r->coordinates && r->f->exports_metrics && r->table.count > 0;

    if (r->summary == NULL && wanted) {
        r->summary = calloc(1, sizeof *r->summary);
        FLY_CHECK(r->summary != NULL);
    }
    struct summary *s = r->summary;
    if (s == NULL || s->gathering) {
        return;
    }
    if (!wanted) {
        forget(r);
        return;
    }
    const uint64_t version =
        r->table.changes + r->members_version + names_version(r->f->config.names);
    if (s->next[0] == '\0') {
        if (now_ms - s->ended_ms < (version != s->version ? PAUSE_MS : REFRESH_MS)) {
            return;
        }
        s->version = version;
    }
    (void)fly_copy_string(s->next, sizeof s->next, listing_page(r, &s->gather, s->next));
    s->gathering = true;
    gather_begin(r, &s->gather, on_page);
}

void summary_close(struct reconciler *r)
{
    forget(r);
}
