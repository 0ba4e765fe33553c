/*
 * front_keep - a second host for a release of an app: a launch that brings one its description, and
 * ends before it makes a VM. Without a release, it is a dry run on the home of the key.
 */
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "node/slice/core/base/limits.h"

/* The next one after home, and so the same one when this is asked again. False: there is none. */
static bool choose(const struct front *f, struct launch_spec *spec)
{
    const uint32_t home = key_home(&spec->key, router_key_home(f->config.router));
    struct launch_region chosen = {.candidate_count = 0};

    for (uint32_t i = 0; i < spec->region_count && chosen.candidate_count == 0; i++) {
        const struct launch_region *region = &spec->regions[i];
        for (uint32_t k = 0; k < region->candidate_count; k++) {
            const uint32_t tag = region->candidates[k];
            if (tag != home &&
                (chosen.candidate_count == 0 || tag - home < chosen.candidates[0] - home)) {
                chosen.candidates[0] = tag;
                chosen.candidate_count = 1;
            }
        }
        memcpy(chosen.code, region->code, sizeof chosen.code);
    }
    spec->regions[0] = chosen;
    spec->region_count = 1;
    spec->only = chosen.candidates[0];
    return chosen.candidate_count > 0;
}

static void front_keep_release(struct front *f, const struct front_request *in)
{
    struct launch_spec spec = {.cancel = false};
    struct front_needs needs;

    if (!front_run_read(f, in->call, &spec, &needs, in->now)) {
        return;
    }
    front_hosts_choose(f, &spec, needs.program);
    if (needs.workload->release == NULL) { /* a dry run */
        spec.only = key_home(&spec.key, router_key_home(f->config.router));
        spec.regions[0].candidate_count = 0;
        spec.region_count = 1;
    } else if (!choose(f, &spec)) {
        rpc_call_turn_away(in->call, FLY_NOT_FOUND, "the app's regions have no other host",
                           (struct fly_bytes){.size = 0});
        return;
    }
    spec.any = false; /* a refusal is about this one host */
    spec.image = needs.image;
    spec.purpose = PURPOSE_WORKLOAD;
    spec.memory_bytes = SLICE_VM_MEMORY_MIN;
    spec.reservation = (struct reservation){0, 0};
    front_launch_begin(f, in->call, &spec, in->now);
}

const struct front_method release_copy_methods[] = {
    {&rpc_edge_keep_release, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = front_keep_release},
    {.method = NULL},
};
