/*
 * feature - the role of the coordinator: it writes the next version of an app's record, for a
 * user's change (operation.h) or for the cluster's own plan (watch.h). One node decides, so that
 * two changes cannot claim the same name, port or capacity. On an edge, changes.c and direct.c take
 * a user's call to that node.
 */
#include "node/platform/apps/coordinator/coordinator.h"
#include "node/platform/apps/coordinator/feature_state.h"
#include "node/platform/apps/coordinator/operation.h"
#include "node/platform/apps/coordinator/watch.h"
#include "proto/base/check.h"

extern const struct front_method app_change_methods[];

static void create(struct front *f)
{
    struct app_coordinator_state *state = app_coordinator_state(f);

    state->watches_ms = INT64_MAX;
    fly_list_init(&state->operations);
    fly_list_init(&state->watches);
}

static void tick(struct front *f, struct owner_now now)
{
    if (reconciler_is_active(reconciler_of(f))) {
        watch_turn(reconciler_of(f), now.boot_ms);
    }
}

static int64_t deadline(const struct front *f)
{
    return reconciler_is_active(reconciler_of(f)) ? app_coordinator_state(f)->watches_ms
                                                  : INT64_MAX;
}

void reconciler_withdraw(struct front *f, const Fly__V1__App *app, uint64_t id,
                         enum withdrawal withdrawal)
{
    operation_withdraw(reconciler_of(f), app, id, withdrawal);
}

static void destroy(struct front *f)
{
    FLY_CHECK(app_coordinator_state(f)->operation_count == 0);
    watch_close(reconciler_of(f));
}

const struct feature app_coordinator_feature = {
    .methods = FEATURE_METHODS(app_change_methods),
    .state_size = sizeof(struct app_coordinator_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .destroy = destroy,
};
