#include "node/placement/older_peers.h"

#include "node/admin/front_settings.h"
#include "proto/model/software.h"

static bool is_older(const struct gossip_member *m)
{
    return m != NULL && m->meta.software < SOFTWARE_OWNED_ALLOCATIONS;
}

const struct gossip_member *older_peers_find(const struct front *f, uint32_t slice)
{
    if (!front_only_owners_destroy(f)) {
        return NULL;
    }
    const struct gossip_member *host = directory_host(f->config.directory, slice);
    const struct gossip_member *leader = directory_owner(f->config.directory, slice);
    return is_older(host) ? host : is_older(leader) ? leader : NULL;
}

void older_peers_restrict(const struct front *f, struct launch_call *out)
{
    struct owner_call *call = &out->call;

    if ((call->kind == OWNER_OPEN || call->kind == OWNER_HOLD) &&
        !workload_given(&call->workload) && older_peers_find(f, out->to) != NULL) {
        call->cores = PLACEMENT_KEY_ONLY;
        call->reservation = (struct reservation){0, 0};
        call->count = 0;
    }
}

bool older_peers_explain(const struct front *f, const struct launch_spec *spec, struct refusal *r)
{
    for (uint32_t i = 0; i < spec->region_count && !workload_given(&spec->workload); i++) {
        const struct launch_region *region = &spec->regions[i];
        for (uint32_t k = 0; k < region->candidate_count - region->unlikely_count; k++) {
            const struct gossip_member *m = older_peers_find(f, region->candidates[k]);
            if (m != NULL) {
                refusal_set(
                    r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "upgrade that node with `flyrpc machines upgrade`",
                    "%s gets no allocation, because a node before 0.17.0 cannot enforce the "
                    "destroy policy `owner`, and no other node accepted the VM",
                    m->credential.name);
                r->cause = FLY__V1__CAUSE__CAUSE_NEEDS_UPGRADE;
                return true;
            }
        }
    }
    return false;
}
