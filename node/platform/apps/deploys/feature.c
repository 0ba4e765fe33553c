/* feature - deploys that a node runs for users: through the API, or from a followed branch. */
#include "node/platform/apps/deploys/feature_state.h"
#include "node/platform/apps/deploys/follower.h"
#include "node/platform/apps/deploys/hooks.h"
#include "node/platform/apps/deploys/jobs.h"
#include "node/server/handler.h"

extern const struct front_method deploy_methods[];

static void create(struct front *f)
{
    deploys_state(f)->deploys = deploy_jobs_create();
    deploys_state(f)->follower = follower_create();
    deploys_state(f)->hooks = hooks_create();
}

static void tick(struct front *f, struct owner_now now)
{
    deploy_jobs_turn(f, now.boot_ms);
    follower_turn(f, now);
}

static int64_t deadline(const struct front *f)
{
    return earlier_ms(deploys_state(f)->deploys->due_ms, follower_deadline(f));
}

static void destroy(struct front *f)
{
    deploy_jobs_destroy(deploys_state(f)->deploys);
    follower_destroy(deploys_state(f)->follower);
    hooks_destroy(deploys_state(f)->hooks);
}

const struct feature deploys_feature = {
    .methods = FEATURE_METHODS(deploy_methods, hook_methods),
    .state_size = sizeof(struct deploys_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .destroy = destroy,
};
