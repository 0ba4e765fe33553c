/* feature - machines, cordons and cluster settings. */
#include "node/admin/cordon_change.h"
#include "node/admin/feature_state.h"
#include "node/admin/front_settings.h"
#include "node/admin/known_uses.h"
#include "node/server/handler.h"

extern const struct front_method cordon_methods[], machine_methods[], move_methods[],
    quota_methods[], restore_methods[], setting_methods[];

static void create(struct front *f)
{
    admin_state(f)->machines_nonce = fly_rng_next(&f->rng);
    fly_list_init(&admin_state(f)->quota_locks);
    front_settings_load(f);
    front_cordons_create(f);
    front_settings_tick(f);
}

static void tick(struct front *f, struct owner_now now)
{
    front_settings_tick(f);
    front_cordons_tick(f, now);
    known_uses_tick(f, now.boot_ms);
}

static int64_t deadline(const struct front *f)
{
    return earlier_ms(front_cordons_deadline(f), known_uses_deadline(f));
}

static void destroy(struct front *f)
{
    known_uses_destroy(f);
    front_cordons_destroy(f);
}

static void abandon(struct front *f, struct owner_now now)
{
    (void)now;
    front_cordons_abandon(f);
}

const struct feature admin_feature = {
    .methods = FEATURE_METHODS(cordon_methods, machine_methods, move_methods, quota_methods,
                               restore_methods, setting_methods),
    .state_size = sizeof(struct admin_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .idle = front_cordons_idle,
    .abandon = abandon,
    .destroy = destroy,
};
