#include "node/server/version_gate.h"

#include "proto/model/cause.h"

bool front_allows(const struct front *f, enum cluster_change change)
{
    return cluster_version_has(f->config.directory->version, change);
}

bool front_requires(const struct front *f, struct rpc_call *call, enum cluster_change change)
{
    const char *awaited = f->config.directory->version_awaits;
    char release[SOFTWARE_TEXT_SIZE];
    struct refusal r;

    if (front_allows(f, change)) {
        return true;
    }
    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OLDER_NODE, false,
                "upgrade and start that node, or remove it",
                "%s needs Flylight %s on every node, and node %.63s has not served with it",
                cluster_change_text(change),
                software_format(cluster_change_version(change), release),
                awaited[0] != '\0' ? awaited : f->config.node_name);
    r.cause = CAUSE(NEEDS_UPGRADE);
    refusal_turn_away(call, &r);
    return false;
}
