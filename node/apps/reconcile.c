#include "node/apps/reconcile.h"

#include <stdlib.h>

#include "node/apps/actions.h"
#include "node/apps/describe.h"
#include "node/apps/feature_state.h"
#include "node/apps/local.h"
#include "node/apps/members.h"
#include "node/apps/operation.h"
#include "node/apps/parts.h"
#include "node/apps/progress.h"
#include "node/apps/shares.h"
#include "node/apps/store.h"
#include "node/apps/stored_times.h"
#include "node/apps/summary.h"
#include "node/apps/sync.h"
#include "node/apps/watch.h"
#include "proto/base/check.h"

enum { CHECK_MS = 3000, CHECK_POLL_MS = 20, ABSENCE_POLL_MS = 250 };

void reconciler_create(struct front *f)
{
    const struct identity *identity = f->config.identity;
    const struct folder *folder =
        identity != NULL && identity->folder.fd > 0 ? &identity->folder : NULL;
    struct reconciler *r = calloc(1, sizeof *r);

    FLY_CHECK(r != NULL);
    r->f = f;
    r->draft = malloc(sizeof *r->draft);
    FLY_CHECK(r->draft != NULL);
    r->round = 1;
    r->shares_ms = r->watches_ms = INT64_MAX;
    fly_list_init(&r->flights);
    fly_list_init(&r->descriptions);
    fly_list_init(&r->operations);
    fly_list_init(&r->watches);
    table_open(&r->table, folder, f->config.tag);
    r->times = times_open(folder);
    for (size_t i = 0; i < r->table.count; i++) {
        json_t *stored = times_get(r->times, r->table.entries[i]->app, "host");
        if (stored != NULL) {
            observations_decode(&progress_of(r->table.entries[i])->observations, stored);
        }
    }
    apps_state(f)->reconciler = r;
}

void reconciler_close(struct front *f)
{
    reconciler_of(f)->closed = true;
    operation_close(reconciler_of(f));
    store_close(reconciler_of(f));
}

void reconciler_destroy(struct front *f)
{
    struct reconciler *r = reconciler_of(f);

    FLY_CHECK(r->operation_count == 0);
    apps_state(f)->reconciler = NULL;
    watch_close(r);
    summary_close(r);
    actions_close(r);
    describe_expire(r, INT64_MAX);
    local_close(r);
    for (size_t i = 0; i < r->table.count; i++) {
        progress_free(r->table.entries[i]);
    }
    table_close(&r->table);
    times_close(r->times);
    free(r->hosts);
    free(r->draft);
    free(r);
}

void reconciler_turn(struct front *f, struct owner_now now)
{
    struct reconciler *r = reconciler_of(f);

    table_save(&r->table);
    if (r->closed) {
        return;
    }
    members_turn(r, now.boot_ms);
    local_turn(r, now.boot_ms);
    if (!f->stopping) {
        sync_turn(r, now.boot_ms);
        shares_turn(r, now);
        watch_turn(r, now.boot_ms);
        summary_turn(r, now.boot_ms);
        times_turn(r->times, now.boot_ms);
    }
}

int64_t reconciler_deadline(const struct front *f)
{
    const struct reconciler *r = reconciler_of(f);

    if (r->table.handed != r->table.version && r->table.file != NULL) {
        return 0;
    }
    if (r->closed || f->stopping) {
        return INT64_MAX;
    }
    if (r->shares_seen != r->shares_version || r->records_seen != r->table.changes ||
        (f->open && r->attention_is_new)) {
        return 0;
    }
    int64_t due_ms =
        earlier_ms(earlier_ms(r->shares_ms, r->watches_ms), f->open ? r->sync_ms : INT64_MAX);
    due_ms = earlier_ms(due_ms, times_deadline(r->times));
    for (size_t i = 0; i < r->host_count && r->table.count > 0; i++) {
        if (r->hosts[i].away_since_ms != 0 &&
            r->members_ms - r->hosts[i].away_since_ms < APP_HEAL_MS + 1000) {
            due_ms = earlier_ms(due_ms, r->members_ms + ABSENCE_POLL_MS);
        }
    }
    return r->checking_ms > 0 ? earlier_ms(due_ms, r->members_ms + CHECK_POLL_MS) : due_ms;
}

void reconciler_wake(struct front *f)
{
    reconciler_of(f)->shares_version++;
}

void reconciler_withdraw_stream(struct front *f, const char *name, const char *owner, uint64_t id)
{
    operation_withdraw_stream(reconciler_of(f), name, owner, id);
}

void reconciler_answer(struct front *f, uint64_t ticket, const struct owner_answer *answer)
{
    actions_answer(reconciler_of(f), ticket, answer);
}

bool reconciler_has_checked(struct front *f, int64_t now_ms)
{
    struct reconciler *r = reconciler_of(f);
    bool checked = r->table.count == 0;

    for (size_t i = 0; i < r->led_count && !checked; i++) {
        checked = r->led[i].tag == f->config.tag && local_may_act(r, &r->led[i]) &&
                  r->shares_seen == r->shares_version && r->records_seen == r->table.changes &&
                  r->flight_count == 0 && !r->awaits_disk;
    }
    r->checking_ms = r->checking_ms != 0 ? r->checking_ms : now_ms;
    checked = checked || now_ms - r->checking_ms >= CHECK_MS;
    r->checking_ms = checked ? 0 : r->checking_ms;
    return checked;
}
