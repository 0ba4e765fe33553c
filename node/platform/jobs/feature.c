/* feature - job queues and scheduled runs. */
#include "node/platform/apps/records/extensions.h"
#include "node/platform/jobs/cron_runs.h"
#include "node/platform/jobs/feature_state.h"
#include "node/platform/jobs/front_work.h"
#include "node/platform/platform_base/handler.h"

extern const struct front_method queue_methods[];

static int64_t run_age(const struct front *f, const char *queue, const char *schedule,
                       int64_t now_ms)
{
    return front_work_run_age_ms(jobs_state(f)->work, queue, schedule, now_ms);
}

static void create(struct front *f)
{
    apps_use_run_ages(f, run_age);
    jobs_state(f)->work = front_work_create(f);
}

static void tick(struct front *f, struct owner_now now)
{
    front_work_turn(jobs_state(f)->work, now);
}

static int64_t deadline(const struct front *f)
{
    return front_work_deadline(jobs_state(f)->work);
}

static void stop(struct front *f)
{
    cron_runs_stop(f->config.platform->cron_runs);
}

static bool idle(const struct front *f)
{
    return front_work_idle(jobs_state(f)->work);
}

static void abandon(struct front *f, struct owner_now now)
{
    (void)now;
    front_work_abandon(jobs_state(f)->work);
}

static void destroy(struct front *f)
{
    front_work_destroy(jobs_state(f)->work);
}

const struct feature jobs_feature = {
    .methods = FEATURE_METHODS(queue_methods),
    .state_size = sizeof(struct jobs_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .stop = stop,
    .idle = idle,
    .abandon = abandon,
    .destroy = destroy,
};
