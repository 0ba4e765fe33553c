/*
 * feature - the role of a host: it makes its replicas match the slots that the records give it
 * (shares.h), and reports what it observes (report.h). A host acts from its own copy of the
 * records, so it needs the coordinator only for a new decision.
 */
#include <string.h>

#include "node/platform/apps/host/actions.h"
#include "node/platform/apps/host/describe.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/host/front_failover.h"
#include "node/platform/apps/host/host_ports.h"
#include "node/platform/apps/host/launched.h"
#include "node/platform/apps/host/progress.h"
#include "node/platform/apps/host/run_notes.h"
#include "node/platform/apps/host/shares.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/stored_times.h"
#include "node/platform/storage/runtime_needs.h"

enum { CHECK_POLL_MS = 20 };

static bool has_process(const struct front *f, const char *owner, const char *name,
                        const char *digest)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const Fly__V1__App *app = apps_find(f, owner, name);
    const size_t count = app != NULL ? app_all_processes(app, all) : 0;

    for (size_t i = 0; i < count; i++) {
        if (strcmp(all[i]->digest, digest) == 0) {
            return true;
        }
    }
    return false;
}

static void create(struct front *f)
{
    struct reconciler *r = reconciler_of(f);
    struct app_host_state *state = app_host_state(f);

    state->shares_ms = INT64_MAX;
    fly_list_init(&state->flights);
    fly_list_init(&state->descriptions);
    fly_list_init(&state->release_fetches);
    fly_list_init(&state->stagings);
    fly_list_init(&state->run_notes);
    fly_list_init(&state->successions);
    host_ports_create(f);
    launched_create(f);
    state->runtime_needs = runtime_needs_create(f, has_process);
    for (size_t i = 0; i < r->table.count; i++) {
        json_t *stored = times_get(r->times, r->table.entries[i]->app, "host");
        if (stored != NULL) {
            observations_decode(&progress_of(r->table.entries[i])->observations, stored);
        }
    }
}

static void tick(struct front *f, struct owner_now now)
{
    struct reconciler *r = reconciler_of(f);

    host_ports_turn(f, now.boot_ms);
    front_failover_turn(f, now);
    if (reconciler_is_active(r)) {
        shares_turn(r, now);
    }
}

static int64_t deadline(const struct front *f)
{
    const struct reconciler *r = reconciler_of(f);
    struct app_host_state *state = app_host_state(f);

    if (!reconciler_is_active(r)) {
        return front_failover_deadline(f);
    }
    if (state->shares_seen != r->shares_version || state->records_seen != r->table.changes) {
        return 0;
    }
    const int64_t due_ms = earlier_ms(front_failover_deadline(f), state->shares_ms);
    return state->checking_ms > 0 ? earlier_ms(due_ms, r->members_ms + CHECK_POLL_MS) : due_ms;
}

static void on_answer(struct front *f, enum cookie_kind kind, const struct owner_answer *answer,
                      struct owner_now now)
{
    if (kind == COOKIE_FAILOVER) {
        front_failover_answer(f, answer, now);
    } else if (kind == COOKIE_APPS) {
        actions_answer(reconciler_of(f), answer->cookie, answer);
    }
}

static void on_unanswered(struct front *f, enum cookie_kind kind, uint64_t cookie, bool sent,
                          struct owner_now now)
{
    if (kind == COOKIE_FAILOVER) {
        front_failover_unanswered(f, cookie, sent, now);
    } else if (kind == COOKIE_APPS) {
        actions_answer(reconciler_of(f), cookie, NULL);
    }
}

static void destroy(struct front *f)
{
    struct reconciler *r = reconciler_of(f);

    host_ports_destroy(f);
    launched_destroy(f);
    run_notes_destroy(f);
    front_failover_destroy(f);
    actions_close(r);
    describe_expire(r, INT64_MAX);
    for (size_t i = 0; i < r->table.count; i++) {
        progress_free(r->table.entries[i]);
    }
    runtime_needs_destroy(app_host_state(r->f)->runtime_needs);
}

const struct feature app_host_feature = {
    .state_size = sizeof(struct app_host_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .answer = on_answer,
    .unanswered = on_unanswered,
    .destroy = destroy,
};
