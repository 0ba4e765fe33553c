/* feature - launches, quotas, and the sweep that settles interrupted launches. */
#include <stdlib.h>

#include "node/placement/feature_state.h"
#include "node/placement/front_quota.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

extern const struct front_method launch_methods[], slice_methods[];

static void create(struct front *f)
{
    struct placement_state *s = placement_state(f);

    s->parts = &front_together_parts;
    s->launches = calloc(FRONT_LAUNCHES_MAX, sizeof *s->launches);
    FLY_CHECK(s->launches != NULL);
    fly_list_init(&s->running);
    fly_list_init(&s->free_launches);
    fly_list_init(&s->quotas);
    s->next_due_ms = INT64_MAX;
    /* Only its home binds a key, so each hashed key that the sweep finds is at home here. */
    sweep_init(&s->sweep, f->config.tag, f->config.tag,
               cookie_encode((struct cookie){.kind = COOKIE_SWEEP}), fly_rng_next(&f->rng),
               fly_clock_boot_ms());
}

static void tick(struct front *f, struct owner_now now)
{
    front_launch_tick(f, now);
    front_sweep_tick(f, now);
}

static int64_t deadline(const struct front *f)
{
    const struct placement_state *s = placement_state(f);
    struct owner *owner = f->host != NULL ? host_owner(f->host) : NULL;
    const bool sweeps = owner != NULL && owner_quarantined(owner) == NULL && !f->stopping;

    return earlier_ms(s->next_due_ms, sweeps ? sweep_deadline(&s->sweep) : INT64_MAX);
}

static void on_answer(struct front *f, enum cookie_kind kind, const struct owner_answer *answer,
                      struct owner_now now)
{
    if (kind == COOKIE_SWEEP) {
        front_sweep_answer(f, answer, now);
    } else if (kind == COOKIE_LAUNCH) {
        front_launch_answer(f, answer, now);
    } else if (kind == COOKIE_UNDO) {
        front_together_undone(f, answer->cookie, answer->code == OWNER_VM);
    } else if (kind == COOKIE_SERVED) {
        front_served_answer(f, answer);
    }
}

static void on_unanswered(struct front *f, enum cookie_kind kind, uint64_t cookie, bool sent,
                          struct owner_now now)
{
    if (kind == COOKIE_SWEEP) {
        (sent ? front_sweep_lost : front_sweep_not_sent)(f, cookie, now);
    } else if (kind == COOKIE_LAUNCH) {
        (sent ? front_launch_lost : front_launch_not_sent)(f, cookie, now);
    } else if (kind == COOKIE_UNDO) {
        front_together_undone(f, cookie, false);
    }
}

uint32_t front_launch_count(const struct front *f)
{
    return placement_state(f)->running_count;
}

static bool idle(const struct front *f)
{
    return front_launch_count(f) == 0 && placement_state(f)->quota_waiting == 0;
}

static void destroy(struct front *f)
{
    front_quota_destroy(f);
    free(placement_state(f)->launches);
}

const struct feature placement_feature = {
    .methods = FEATURE_METHODS(launch_methods, slice_methods),
    .state_size = sizeof(struct placement_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .answer = on_answer,
    .unanswered = on_unanswered,
    .idle = idle,
    .abandon = front_launch_abandon,
    .destroy = destroy,
};
