#include "node/platform/runtime/keeper/sharing.h"

#include "proto/base/check.h"

static void on_network_lost(struct shared_network *shared)
{
    struct keeper *k = FLY_CONTAINER(shared, struct keeper, run.shared);

    if (k->life.alive && k->life.state != LIFE_STOPPING) {
        output_say(&k->output, "the service whose network it uses has ended: restarting");
        k->ctl.want(&k->ctl, CTL_RESTART, k->vm.stop_timeout_ms, -1);
    }
}

void sharing_init(struct keeper *k)
{
    k->run.shared =
        (struct shared_network){.vm = &k->vm, .loop = &k->loop, .lost = on_network_lost};
    shared_network_init(&k->run.shared);
}
