/* feature - cleanings and checks of listed machines, which a client carries out. */
#include <stdlib.h>

#include "node/tending/feature_state.h"

enum { STEPS_MAX = 4096 };

static void create(struct front *f)
{
    tending_state(f)->steps = front_slots_make(COOKIE_CARE, STEPS_MAX);
}

static void tick(struct front *f, struct owner_now now)
{
    tenders_tick(f, now);
    tending_status_tick(f, now);
}

static int64_t deadline(const struct front *f)
{
    return tending_state(f)->wants_figures ? 0 : tenders_deadline(f);
}

static void on_answer(struct front *f, enum cookie_kind kind, const struct owner_answer *answer,
                      struct owner_now now)
{
    (void)now;
    if (kind == COOKIE_CARE) {
        tending_step_answer(f, answer);
    }
}

static bool idle(const struct front *f)
{
    return tending_state(f)->steps.count == 0 && tending_state(f)->waiting == 0;
}

static void abandon(struct front *f, struct owner_now now)
{
    const struct direct_table *steps = &tending_state(f)->steps;

    (void)now;
    tenders_stop(f);
    for (uint32_t i = 0; i < steps->fresh; i++) {
        tending_step_answer(f, &(struct owner_answer){.cookie = front_slot_cookie(steps, i),
                                                      .code = OWNER_UNKNOWN});
    }
}

static void destroy(struct front *f)
{
    free(tending_state(f)->steps.slots);
}

const struct feature tending_feature = {
    .methods = FEATURE_METHODS(care_step_methods, check_methods, shorten_methods, tender_methods,
                               tending_status_methods),
    .state_size = sizeof(struct tending_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .answer = on_answer,
    .stop = tenders_stop,
    .idle = idle,
    .abandon = abandon,
    .destroy = destroy,
};
