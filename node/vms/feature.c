/* feature - lists, look-ups and the lifecycle of existing VMs. */
#include "node/server/handler.h"
#include "node/vms/feature_state.h"
#include "node/vms/vm.h"

extern const struct front_method access_methods[], extend_methods[], lifecycle_methods[],
    query_methods[];

static void create(struct front *f)
{
    fly_list_init(&vms_state(f)->queries);
}

static void on_answer(struct front *f, enum cookie_kind kind, const struct owner_answer *answer,
                      struct owner_now now)
{
    if (kind == COOKIE_DESTROY) {
        front_destroy_answer(f, answer, now);
    } else if (kind == COOKIE_UNDO || kind == COOKIE_AGENT || kind == COOKIE_APPS) {
        front_destroy_release(f, answer, now);
    }
}

static void on_unanswered(struct front *f, enum cookie_kind kind, uint64_t cookie, bool sent,
                          struct owner_now now)
{
    if (kind == COOKIE_DESTROY && sent) {
        front_destroy_lost(f, cookie, now);
    } else if (kind == COOKIE_DESTROY) {
        front_destroy_not_sent(f, cookie);
    }
}

static bool idle(const struct front *f)
{
    return f->directs.count == 0 && vms_state(f)->query_count == 0;
}

static void abandon(struct front *f, struct owner_now now)
{
    front_query_abandon(f);
    front_destroy_abandon(f, now);
}

const struct feature vms_feature = {
    .methods = FEATURE_METHODS(access_methods, extend_methods, lifecycle_methods, query_methods),
    .state_size = sizeof(struct vms_state),
    .create = create,
    .tick = front_destroy_tick,
    .deadline = front_destroy_deadline,
    .answer = on_answer,
    .unanswered = on_unanswered,
    .idle = idle,
    .abandon = abandon,
};
