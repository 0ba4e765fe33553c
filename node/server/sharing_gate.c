#include "node/server/sharing_gate.h"

#include "proto/model/cause.h"
#include "proto/model/machine_labels.h"
#include "proto/model/software.h"

_Static_assert(SOFTWARE_DEVICES == SOFTWARE_SHARING, "one format has both");

bool front_members_share(const struct front *f, struct rpc_call *call, const char *what)
{
    const struct gossip_member *older = front_older_than(f, SOFTWARE_SHARING);
    struct refusal r;

    if (older != NULL) {
        refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OLDER_NODE, false, OLDER_NODE_HINT,
                    "node %.63s runs a release that does not know %s", older->credential.name,
                    what);
        r.cause = CAUSE(NEEDS_UPGRADE);
        refusal_turn_away(call, &r);
    }
    return older == NULL;
}
