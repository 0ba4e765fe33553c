#include "client/command/cluster/doctor_limits.h"

#include <string.h>

#include "client/cli/cluster_version.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/destroy_policy.h"
#include "proto/model/software.h"

static const struct {
    unsigned software;
    bool is_policy;
    const char *effect;
} limits[] = {
    {SOFTWARE_OWNED_ALLOCATIONS, true,
     "cannot enforce destroy-policy owner: it lets any user destroy the allocations in the slices "
     "that it leads, so newer edges give it none under that policy"},
    {SOFTWARE_CREATED_APPS, false,
     "cannot guard an app without a release: it may show other users the log of a failed first "
     "build, and let them take the app's name"},
    {SOFTWARE_ENTRANCES, false,
     "cannot hold the name of an app in the trash, or keep a link to its owner's app"},
    {SOFTWARE_ACCESS_ENDS, false,
     "cannot limit automatic ports to the LAN, or end the open streams of a revoked token"},
};

/* An older edge does not know the policy, which may therefore be `owner`. */
static bool everyone_destroys(struct doctor *d)
{
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const bool is_open =
        command_try(d->command, &rpc_edge_quotas, &request.base, &reply, NULL) == FLY_OK &&
        strcmp(((const Fly__V1__QuotasReply *)reply.message)->destroy_policy,
               DESTROY_POLICY_EVERYONE) == 0;

    rpc_reply_fini(&reply);
    return is_open;
}

void doctor_check_limits(struct doctor *d, const Fly__V1__MembersReply *all)
{
    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        for (size_t k = 0; k < FLY_ARRAY_COUNT(limits); k++) {
            if (m->state != FLY__V1__MEMBER_STATE__MEMBER_LEFT &&
                version_is_below(m->version_text, limits[k].software) &&
                !(limits[k].is_policy && everyone_destroys(d))) {
                doctor_put(d, FINDING_LIMIT_NOT_ENFORCED, m->name,
                           doctor_text(d, "%s runs %s, and %s", m->name, m->version_text,
                                       limits[k].effect),
                           "flyrpc machines upgrade, or stop that node");
            }
        }
    }
}
