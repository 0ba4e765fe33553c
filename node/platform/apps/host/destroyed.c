#include "node/platform/apps/host/destroyed.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/trash.pb-c.h"
#include "node/platform/apps/core/record.h"
#include "node/platform/apps/core/tombstone.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/apps/records/app_ports.h"
#include "node/platform/platform_base/handler.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/model/app/app_life.h"
#include "proto/model/archive.h"

enum { KEEPERS = 2 };
enum { NOTE_BYTES_MAX = ARCHIVE_PIECE_MAX - 512 }; /* fits into a question for the agent */

static void note_domains(const struct domain_set *set, const Fly__V1__App *app,
                         Fly__V1__TrashedApp *out, struct pool *pool)
{
    out->domains = (char **)pool_take(pool, set->count + 1, sizeof(char *));
    out->routes = (Fly__V1__AppRoute **)pool_take(pool, ROUTES_OF_OWNER_MAX, sizeof(void *));
    for (size_t i = 0; i < set->count; i++) {
        const Fly__V1__DomainRecord *r = set->entries[i].record;
        if (r->removed_ms != 0 || r->app_generation != app->generation ||
            strcmp(r->app, app->name) != 0 || strcmp(r->owner, app->owner) != 0) {
            continue;
        }
        if (r->n_routes == 0) {
            out->domains[out->n_domains++] = pool_text(pool, r->name);
        }
        for (size_t k = 0; k < r->n_routes && out->n_routes < ROUTES_OF_OWNER_MAX; k++) {
            out->routes[out->n_routes++] = app_ports_route(r, r->routes[k], pool);
        }
    }
}

/* No stored workload shows which hosts are to keep such an app. */
static void choose_keepers(const struct app_view *view, Fly__V1__TrashedApp *out, struct pool *pool)
{
    out->keepers = pool_take(pool, KEEPERS, sizeof *out->keepers);
    for (size_t i = 0; i < view->host_count && out->n_keepers < KEEPERS; i++) {
        if (view->hosts[i].up != NULL) {
            out->keepers[out->n_keepers++] = view->hosts[i].slice;
        }
    }
}

bool destroyed_note(const struct app_view *view, const struct domain_set *domains,
                    const Fly__V1__App *before, Fly__V1__App *after, bool purge, struct pool *pool)
{
    if (before == NULL || after->generation == before->generation ||
        (!app_has_release(before) && !app_is_pending(before))) {
        return true;
    }
    Fly__V1__TrashedApp *note = pool_message(pool, &fly__v1__trashed_app__descriptor);
    note->destroyed_ms = after->destroyed_ms;
    note->generation = after->generation;
    if (!purge) {
        note->pending = app_is_pending(before);
        note->created = before->created;
        note->release =
            note->pending
                ? app_preset_release(before, pool_take(pool, 1, sizeof(struct app_preset_release)))
            : before->current != NULL ? before->current
                                      : before->rollout->release;
        if (note->pending && before->preset == NULL) {
            choose_keepers(view, note, pool);
        }
        note->stopped = before->stopped;
        note->collaborators = before->collaborators;
        note->n_collaborators = before->n_collaborators;
        note->follow = before->follow;
        note->protection = before->protection;
        note->public_ports = before->public_ports;
        for (size_t i = 0; i < before->n_standbys; i++) {
            note->had_standby = note->had_standby || (before->standbys[i]->standby != 0 &&
                                                      !unit_is_mirror(before->standbys[i]));
        }
        note_domains(domains, before, note, pool);
    }
    while (note->n_routes > 0 && fly__v1__trashed_app__get_packed_size(note) > NOTE_BYTES_MAX) {
        note->n_routes--; /* they are only reminders, and must not keep the app out of the trash */
    }
    after->trashed = note;
    return fly__v1__trashed_app__get_packed_size(note) <= NOTE_BYTES_MAX;
}

bool destroyed_trim(struct app_draft *d, uint64_t step_id)
{
    const struct timeline timeline = clock_watch_timeline();

    return tombstone_trim(d, &timeline, step_id);
}

/* The sweeps of a later app must not bring back an entry that was restored or emptied. */
static bool is_keeper(const Fly__V1__App *app, uint32_t slice)
{
    for (size_t i = 0; i < app->trashed->n_keepers; i++) {
        if (app->trashed->keepers[i] == slice) {
            return !app_has_release(app) && !app_is_pending(app) &&
                   app->destroyed_ms == app->trashed->destroyed_ms;
        }
    }
    return false;
}

bool destroyed_keep(struct front *f, const Fly__V1__App *app, uint32_t slice, fetch_done *done,
                    uint64_t ticket)
{
    Fly__V1__TrashQuestion q = FLY__V1__TRASH_QUESTION__INIT;
    Fly__V1__TrashedApp note = *app->trashed;

    note.n_keepers = is_keeper(app, slice) ? note.n_keepers : 0;
    q.action = FLY__V1__TRASH_ACTION__TRASH_ACTION_KEEP_APP;
    q.subject = app->owner;
    q.name = app->name;
    q.app = &note;
    uint8_t *packed = malloc(fly__v1__trash_question__get_packed_size(&q));
    FLY_CHECK(packed != NULL);
    const struct agent_upload about = {
        .bytes = {packed, fly__v1__trash_question__pack(&q, packed)}};
    const bool asked = fetch_ask(f->config.platform->fetch, AGENT_TRASH, &about, done, f, ticket);
    free(packed);
    return asked;
}
