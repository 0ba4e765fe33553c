/* feature - the methods that the node itself serves: its slice, membership, keys and relays. */
#include "node/loop/front.h"
#include "node/server/front_timers.h"
#include "node/server/handler.h"

extern const struct front_method builtin_methods[], cluster_methods[], key_methods[],
    reach_methods[], region_methods[], removal_methods[], slice_methods[], store_methods[],
    tunnel_methods[];

static void turn(struct front *f, struct owner_now now)
{
    hosts_tick(f->config.hosts, now.boot_ms);
    front_timers_turn(f, now.boot_ms);
}

static int64_t deadline(const struct front *f)
{
    return earlier_ms(hosts_deadline(f->config.hosts), front_timers_deadline(f));
}

static void on_answer(struct front *f, enum ticket_kind kind, const struct owner_answer *answer,
                      struct owner_now now)
{
    (void)now;
    if (kind == TICKET_SERVED) {
        front_served_answer(f, answer);
    }
}

static bool idle(const struct front *f)
{
    return f->served.count == 0;
}

static void abandon(struct front *f, struct owner_now now)
{
    (void)now;
    front_served_abandon(f);
}

const struct feature node_feature = {
    .methods = FEATURE_METHODS(builtin_methods, cluster_methods, key_methods, reach_methods,
                               region_methods, removal_methods, slice_methods, store_methods,
                               tunnel_methods),
    .turn = turn,
    .deadline = deadline,
    .answer = on_answer,
    .idle = idle,
    .abandon = abandon,
};
