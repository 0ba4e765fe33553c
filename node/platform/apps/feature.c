/*
 * feature - keeps every app in its declared state, as the shell around node/platform/apps/core.
 *
 * Each role is a feature with its own directory and state, and uses only the roles after it:
 *
 *   coordinator/   One peer decides on changes and plans.
 *   status/        An edge, or the coordinator, asks the hosts how an app is doing.
 *   host/          Each host matches its replicas to its slots.
 *   records/       Every node stores all records.
 *
 * The files directly in node/platform/apps join the roles. They serve the calls that involve
 * several roles, compare the records with those of the peers, and end the roles' work in a safe
 * order.
 */
#include "node/platform/apps/coordinator/operation.h"
#include "node/platform/apps/feature_state.h"
#include "node/platform/apps/host/release_fetch.h"
#include "node/platform/apps/host/shares.h"
#include "node/platform/apps/records/app_access.h"
#include "node/platform/apps/records/store.h"
#include "node/platform/apps/sync.h"

extern const struct front_method app_read_methods[], release_copy_methods[], release_methods[],
    release_serve_methods[], stage_methods[], trash_methods[], user_methods[];

static void create(struct front *f)
{
    f->config.platform->sharing = &app_sharing;
}

static void tick(struct front *f, struct owner_now now)
{
    if (reconciler_is_active(reconciler_of(f))) {
        sync_turn(reconciler_of(f), now.boot_ms);
    }
}

static int64_t deadline(const struct front *f)
{
    const struct reconciler *r = reconciler_of(f);

    if (!reconciler_is_active(r) || !f->open) {
        return INT64_MAX;
    }
    return shares_attention_is_new(r) ? 0 : r->sync_ms;
}

static void close_roles(struct front *f)
{
    reconciler_of(f)->closed = true;
    operation_close(reconciler_of(f));
    store_close(reconciler_of(f));
}

static void abandon(struct front *f, struct owner_now now)
{
    (void)now;
    close_roles(f);
    release_fetch_abandon(f);
}

const struct feature apps_feature = {
    .methods = FEATURE_METHODS(app_read_methods, release_copy_methods, release_methods,
                               release_serve_methods, stage_methods, trash_methods, user_methods),
    .state_size = sizeof(struct apps_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .abandon = abandon,
    .close = close_roles,
};
