/* feature - the methods that the node itself serves: membership, keys and the store. */
#include "node/placement/launch.h"
#include "node/server/front_timers.h"
#include "node/server/handler.h"

extern const struct front_method builtin_methods[], cluster_methods[], key_methods[],
    reach_methods[], region_methods[], removal_methods[], store_methods[];

static void tick(struct front *f, struct owner_now now)
{
    hosts_tick(f->config.hosts, now.boot_ms);
    front_timers_turn(f, now.boot_ms);
}

static int64_t deadline(const struct front *f)
{
    return earlier_ms(hosts_deadline(f->config.hosts), front_timers_deadline(f));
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
                               region_methods, removal_methods, store_methods),
    .tick = tick,
    .deadline = deadline,
    .idle = idle,
    .abandon = abandon,
};
